import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { ciliumFileProblems, ciliumRelease } from '../../config/addOns/ciliumRelease';
import { refusedCiliumValues } from '../../config/failures/ciliumValues';
import { failuresOf } from '../../config/failures/index';
import { production, REPOSITORY } from '../support/stack-files';
import { folders } from '../support/typed-stacks';

describe('config: the files of the first Cilium', () => {
  const folder = folders();
  let directory: string;
  beforeEach(() => (directory = folder({})));

  const shipped = readFileSync(join(REPOSITORY, 'cilium.yaml'), 'utf8');

  /** Problems with another values file; undefined: with none. */
  function problemsWith(text: string | undefined, config = production()): string[] {
    if (text !== undefined) writeFileSync(join(directory, 'cilium.yaml'), text);
    return [...ciliumFileProblems(config, directory), ...refusedCiliumValues(config, directory)].map(
      ({ path, message }) => `${path}: ${message}`,
    );
  }

  it('accepts the values file in the repository', () => {
    assert.deepEqual(problemsWith(shipped), []);
    assert.equal(ciliumRelease(production(), REPOSITORY)?.values.kubeProxyReplacement, true);
  });

  it('reports one problem for a missing, invalid or empty file', () => {
    const at = 'cilium.values: expected';
    assert.deepEqual(problemsWith(undefined), [`${at} a readable file, found cilium.yaml: no such file`]);
    assert.match(problemsWith('a: [1').join(), /^cilium\.values: cilium\.yaml: This is not valid YAML at line 1/);
    assert.deepEqual(problemsWith('# nothing'), [`${at} Helm values, found cilium.yaml without any`]);
  });

  it("accepts the chart's own mount of cgroups, which finds that of Talos and does nothing", () => {
    assert.deepEqual(problemsWith(shipped.replace('autoMount', 'automount')), []);
  });

  it('refuses an address family for which Cilium would wait, and warns of a missing one', () => {
    const enable = (ipv4: boolean, ipv6: boolean) => `${shipped}\nipv4: {enabled: ${ipv4}}\nipv6: {enabled: ${ipv6}}\n`;
    const dual = production();
    dual.cluster.ipv6 = { subnet: 'fd00:1::/64', podSubnet: 'fd00:42::/56', serviceSubnet: 'fd00:43::/112' };
    const single = production();
    single.cluster.podSubnets = ['fd00:42::/56'];
    assert.deepEqual(problemsWith(shipped, dual), []);
    assert.ok(failuresOf(dual, directory).some(({ expected }) => expected === 'ipv6.enabled: true'));
    assert.deepEqual(problemsWith(enable(true, true).replace('mode: kubernetes', 'mode: cluster-pool')), []);
    assert.match(problemsWith(enable(true, true), single).join(), /ipv4\.enabled to true.* false/);
    assert.match(problemsWith(enable(true, true)).join(), /ipv6\.enabled to true.* false/);
    assert.deepEqual([...problemsWith(enable(true, true), dual), ...problemsWith(enable(false, true), single)], []);
  });

  it('only warns of values without which no failure is certain', () => {
    const document = parseDocument(shipped);
    document.set('kubeProxyReplacement', false);
    document.deleteIn(['cgroup', 'hostRoot']);
    assert.deepEqual(problemsWith(String(document)), []);
    const warned = failuresOf(production(), directory).filter(({ at }) => at[0] === 'cilium');
    assert.deepEqual(
      warned.map(({ certain, expected }) => `${certain} ${expected}`),
      ['never kubeProxyReplacement: true', 'never cgroup.hostRoot: /sys/fs/cgroup'],
    );
  });

  for (const [path, value, expected] of [
    ['k8sServiceHost', undefined, /does not set k8sServiceHost\. .* localhost \(KubePrism\)/],
    ['k8sServicePort', undefined, /does not set k8sServicePort\. .* 7445 \(KubePrism\)/],
    ['securityContext.capabilities.ciliumAgent', ['SYS_MODULE'], /ciliumAgent .* without SYS_MODULE/],
    ['securityContext.capabilities.cleanCiliumState', undefined, /cleanCiliumState.* without SYS_MODULE/],
  ] as const)
    it(`reports a value of ${path} that does not work on Talos`, () => {
      const document = parseDocument(shipped);
      if (value === undefined) document.deleteIn(path.split('.'));
      else document.setIn(path.split('.'), value);
      const problems = problemsWith(document.toString());
      assert.equal(problems.length, 1, problems.join('\n'));
      assert.match(problems[0] ?? '', expected);
    });

  it('reports a local chart that does not exist, but not one in a registry', () => {
    const config = production();
    config.cilium = { chart: 'charts/nowhere', values: 'cilium.yaml' };
    const problems = ciliumFileProblems(config, REPOSITORY).map(({ message }) => message);
    assert.deepEqual(problems, ['expected a chart at this path, found no charts/nowhere']);
  });

  it('reads no file if prox-ops does not install Cilium', () => {
    const config = production();
    config.cluster.cni = 'none';
    assert.equal(ciliumRelease(config, '/nowhere'), undefined);
  });

  it('runs one operator on a cluster of one node', () => {
    const config = production();
    writeFileSync(join(directory, 'cilium.yaml'), `${shipped}\noperator: {rollOutPods: true}\n`);
    assert.deepEqual(ciliumRelease(config, directory)?.values.operator, { rollOutPods: true });
    config.nodes = Object.fromEntries(Object.entries(config.nodes).slice(0, 1));
    assert.deepEqual(ciliumRelease(config, directory)?.values.operator, { replicas: 1, rollOutPods: true });
  });
});

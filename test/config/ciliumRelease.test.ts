import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { ciliumFileProblems, ciliumRelease } from '../../config/ciliumRelease';
import { production, REPOSITORY } from '../support/stack-files';

describe('config: the files of the first Cilium', () => {
  let directory: string;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'prox-ops-cilium-'));
  });

  afterEach(() => {
    rmSync(directory, { recursive: true });
  });

  const shipped = readFileSync(join(REPOSITORY, 'cilium.yaml'), 'utf8');

  /** Problems with another values file; undefined: with none. */
  function problemsWith(text: string | undefined, config = production()): string[] {
    if (text !== undefined) writeFileSync(join(directory, 'cilium.yaml'), text);
    return ciliumFileProblems(config, directory).map(({ path, message }) => `${path}: ${message}`);
  }

  it('accepts the values file in the repository', () => {
    assert.deepEqual(problemsWith(shipped), []);
    assert.equal(ciliumRelease(production(), REPOSITORY)?.values.kubeProxyReplacement, true);
  });

  it('reports one problem for a missing, invalid or empty file', () => {
    const at = 'cilium.values: expected';
    assert.deepEqual(problemsWith(undefined), [`${at} a readable file, found cilium.yaml: ENOENT`]);
    assert.match(problemsWith('a: [1').join(), /^cilium\.values: expected YAML, found cilium\.yaml: /);
    assert.deepEqual(problemsWith('# nothing'), [`${at} Helm values, found cilium.yaml without any`]);
  });

  it('requires the address families that the cluster has', () => {
    const enable = (ipv4: boolean, ipv6: boolean) => `${shipped}\nipv4: {enabled: ${ipv4}}\nipv6: {enabled: ${ipv6}}\n`;
    const dual = production();
    dual.cluster.ipv6 = { subnet: 'fd00:1::/64', podSubnet: 'fd00:42::/56', serviceSubnet: 'fd00:43::/112' };
    const single = production();
    single.cluster.subnet = 'fd00:1::/64';
    assert.match(problemsWith(shipped, dual).join(), /ipv6\.enabled in cilium\.yaml to be true, .* found none$/);
    assert.match(
      problemsWith(enable(true, true), single).join(),
      /ipv4\.enabled in cilium\.yaml to be false, .* found true$/,
    );
    assert.match(problemsWith(enable(true, true)).join(), /ipv6\.enabled in cilium\.yaml to be false, .* found true$/);
    assert.deepEqual([...problemsWith(enable(true, true), dual), ...problemsWith(enable(false, true), single)], []);
  });

  for (const [path, value, expected] of [
    [
      'kubeProxyReplacement',
      false,
      /kubeProxyReplacement in cilium\.yaml to be true, because kube-proxy is off, found false/,
    ],
    ['k8sServiceHost', undefined, /k8sServiceHost .* localhost \(KubePrism\).* found none/],
    ['k8sServicePort', undefined, /k8sServicePort .* 7445 \(KubePrism\), found none/],
    ['cgroup.autoMount.enabled', true, /cgroup\.autoMount\.enabled .* allows no other mount, found true/],
    ['cgroup.hostRoot', '/run/cilium/cgroupv2', /cgroup\.hostRoot .* \/sys\/fs\/cgroup, found "\/run/],
    [
      'securityContext.capabilities.ciliumAgent',
      ['SYS_MODULE'],
      /ciliumAgent .* without SYS_MODULE.* found \["SYS_MODULE"\]/,
    ],
    ['securityContext.capabilities.cleanCiliumState', undefined, /cleanCiliumState .* without SYS_MODULE.* found none/],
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

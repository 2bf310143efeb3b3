import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { configWarnings } from '../../../config/advice/advice';
import { failuresOf } from '../../../config/failures/index';
import { checkStackText } from '../../../driver/stack/stackDocument';
import { problemLine } from '../../../driver/stack/stackFile';

import { smallStack } from '../../support/small-stack';
import { REPOSITORY } from '../../support/stack-files';
import { folders } from '../../support/typed-stacks';

const NAMES = ['w1', 'w2', 'w3', 'w10', 'w11'];

function adviceOf(parts: object, ofWorker: (name: string) => object = () => ({}), directory = '.') {
  const workers = NAMES.map((name, index) => [
    name,
    { role: 'worker', vmId: 111 + index, host: 'pve', address: `192.0.2.2${index}`, ...ofWorker(name) },
  ]);
  const sections = smallStack({ ...parts });
  Object.assign(sections['nodes']!, Object.fromEntries(workers));
  const config = Object.fromEntries(Object.entries(sections).map(([key, value]) => [`prox-ops:${key}`, value]));
  const checked = checkStackText(JSON.stringify({ config }), directory);
  assert.deepEqual(checked.problems, []);
  const advice = [...failuresOf(checked.config!, directory), ...configWarnings(checked.config!)];
  return advice.map(checked.locate).map(problemLine);
}

describe('the advice of config check', () => {
  const folder = folders();
  const PATCHES = [
    { machine: { install: { disk: '/dev/vda' }, nodeTaints: { a: 'NoSchedule' } } },
    {
      apiVersion: 'v1alpha1',
      kind: 'UserVolumeConfig',
      name: 'data',
      provisioning: { diskSelector: { match: '!system_disk' }, minSize: '1GB' },
    },
  ];

  it('has one line for a matter that many nodes share, wherever the patch is in their lists', () => {
    const lines = adviceOf({}, (name) => ({ patches: name === 'w2' ? PATCHES.toReversed() : PATCHES }));
    assert.equal(lines.length, 3, lines.join('\n'));
    assert.match(lines[0]!, /taint a to w1, w2, w3, w10 and w11, /);
    assert.match(lines[1]!, /nodes.w1.patches.0.machine.install.disk \(also for w2, w3, w10 and w11\): /);
    assert.match(lines[2]!, /nodes.w1.patches.1: .*system disk of w1, w2, w3, w10 and w11, /);
  });

  it('has one line for a cause in the files of five nodes, although each has its own name and address', () => {
    const patchOf = (name: string, index: number) => {
      const interfaces = [{ interface: 'ens18', addresses: [`192.0.2.2${index}/24`] }];
      return JSON.stringify({ machine: { network: { interfaces }, install: { image: `example.org/${name}:v1` } } });
    };
    const files = Object.fromEntries(NAMES.map((name, index) => [`${name}.yaml`, patchOf(name, index)]));
    const lines = adviceOf({}, (name) => ({ patches: [`@${name}.yaml`] }), folder(files));
    assert.equal(lines.length, 3, lines.join('\n'));
    for (const line of lines) assert.match(line, /nodes.w1.patches.0\S* \(also for w2, w3, w10 and w11\): w1.yaml: /);
  });

  it('keeps different matters apart', () => {
    const disk = (name: string) => (name === 'w3' ? '/dev/nvme0n1' : '/dev/vda');
    const lines = adviceOf({}, (name) => ({ patches: [{ machine: { install: { disk: disk(name) } } }] }));
    assert.equal(lines.length, 2);
    assert.match(
      lines.join('\n'),
      /w1.* \(also for w2, w10 and w11\): .*\n.*nodes.w3.patches.0.machine.install.disk: /,
    );
  });

  it('says that Secure Boot gives no new VM before Talos 1.14', () => {
    const withTalos = (talos: string) =>
      adviceOf(
        {
          talos: { secureBoot: { standard: true } },
          releases: { a: { talos, kubernetes: 'v1.36.3' } },
          node: { bios: 'ovmf' },
        },
        () => ({ bios: 'ovmf' }),
      );
    assert.match(withTalos('v1.13.9').join('\n'), /^.*: c1, w1, .* cannot get a new VM, .*v1.14 or newer\.$/);
    assert.deepEqual(withTalos('v1.14.1'), []);
  });

  it('names Cilium 1.19, and an unknown mode for the addresses of pods', () => {
    const values = readFileSync(join(REPOSITORY, 'cilium.yaml'), 'utf8');
    const withCilium = (cilium: object, text = values) => {
      const cluster = { name: 'home', subnet: '192.0.2.0/24', gateway: '192.0.2.1', cni: 'cilium' };
      return adviceOf({ cluster, cilium }, undefined, folder({ 'cilium.yaml': text })).join('\n');
    };
    const chart = 'oci://example.org/cilium';
    assert.match(withCilium({ chart, version: '1.19.4' }), /cilium.version: .*Cilium 1.19.4/);
    assert.match(withCilium({ chart: 'https://example.org/cilium-1.19.0.tgz' }), /cilium.chart: .*Cilium 1.19.0/);
    assert.equal(withCilium({ chart, version: '1.20.1' }), '');
    const withMode = (mode: string) =>
      withCilium({ chart, version: '1.20.1' }, values.replace('mode: kubernetes', `mode: ${mode}`));
    for (const mode of ['KUBERNETES', 'kubernetes.', 'clusterpool'])
      assert.match(withMode(mode), /ipam.mode .*one of kubernetes, /);
    assert.doesNotMatch(withMode('cluster-pool'), /may not start/);
  });
});

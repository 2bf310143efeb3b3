import assert from 'node:assert/strict';
import { mapping } from '../../../config/reading/values';
import { validate } from '../../../config/validate';
import { differencesFromPeers } from '../../../driver/plan/machines/peers';
import { differenceLines } from '../../../driver/show/differences';
import { smallStack } from '../../support/small-stack';

const worker = (last: number, own: object = {}): object => ({
  role: 'worker',
  vmId: 100 + last,
  host: 'pve',
  address: `192.0.2.${last}`,
  ...own,
});

/** What the plan shows for the node `added`. */
function shown(workers: Record<string, object>, talos: object = {}, encrypted: string[] = []): string[] {
  const raw = smallStack({ talos });
  const nodes = { ...mapping(raw['nodes']), ...workers };
  const differences = differencesFromPeers(
    validate({ ...raw, nodes: { ...nodes, added: worker(29) } }),
    ['added'],
    Object.keys(nodes),
    encrypted,
  );
  return differenceLines(differences).filter(Boolean);
}

describe('the plan of a new node', () => {
  const sysctls = (values: object): object[] => [{ machine: { sysctls: values } }];

  it('shows nothing if only its name and addresses differ from a peer', () => {
    const patches = { worker: [{ machine: { certSANs: ['${node.address}'], nodeLabels: { name: '${node.name}' } } }] };
    assert.deepEqual(shown({ w1: worker(21, { vmName: 'old', mac: 'BC:24:11:00:00:01' }) }, { patches }), []);
  });

  it('shows what its nearest peer has and it lacks', () => {
    const near = worker(22, { labels: { zigbee: 'yes' }, hardware: { memory: 8192 }, unmanaged: ['affinity'] });
    const far = worker(21, { patches: sysctls({ a: '1', b: '1', c: '1', d: '1' }) });
    assert.deepEqual(shown({ far, near }), [
      'VM of added, compared with near:',
      '  memory: 8192 -> 4096',
      '  affinity: unmanaged -> (none)',
      'Machine configuration of added, compared with near:',
      '  machine.nodeLabels.zigbee: "yes" -> (none)',
    ]);
  });

  it('compares the first worker with a control plane, without the settings of that role', () => {
    const lines = shown({}, { patches: { controlplane: sysctls({ 'vm.swappiness': '1' }) } }).join('\n');
    assert.match(lines, /compared with c1:\n {2}machine.sysctls.vm.swappiness: /);
    assert.doesNotMatch(lines, /cluster\./);
  });

  it('shows no secret of the peer', () => {
    const lines = shown({ w1: worker(21, { patches: sysctls({ a: 'swordfish' }) }) }, {}, ['swordfish']);
    assert.equal(lines.at(-1), '  machine.sysctls.a: (hidden) -> (none)');
  });
});

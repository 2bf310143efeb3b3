import assert from 'node:assert/strict';
import { withoutOwnValues } from '../../../config/machines/alikeNodes';
import { planCluster } from '../../../config/plan';
import { validate } from '../../../config/validate';
import { MachineConfigs } from '../../support/machine-config';
import { twoHosts } from '../../support/two-hosts';

describe('machine configurations without the values of their nodes', () => {
  let machines: MachineConfigs;

  before(async () => {
    machines = await MachineConfigs.create();
  });

  const worker = (number: number, more: object = {}) => ({
    role: 'worker',
    vmId: 900 + number,
    host: validate(twoHosts({})).nodes['ctrl-1']?.host,
    address: `10.0.0.${90 + number}`,
    hardware: { memory: 2048 },
    ...more,
  });

  async function areAlike(second: object, others: Record<string, unknown> = {}): Promise<boolean> {
    const config = validate(twoHosts({ 'nodes.one': worker(1), 'nodes.two': worker(2, second), ...others }));
    const nodes = planCluster(config).nodes.filter(({ name }) => name === 'one' || name === 'two');
    const [one, two] = await Promise.all(
      nodes.map(async (node) => withoutOwnValues(await machines.of(config, node.name), node)),
    );
    return one === two;
  }

  it('are the same for nodes that differ only in name, MAC and address', async () => assert.ok(await areAlike({})));

  it('differ if one node has its own patch', async () => {
    assert.equal(await areAlike({ patches: [{ machine: { sysctls: { 'vm.swappiness': '1' } } }] }), false);
  });

  it('differ if a patch of all workers has the address of one', async () => {
    const patch = { machine: { network: { interfaces: [{ interface: 'lo', addresses: ['10.0.0.91/24'] }] } } };
    assert.equal(await areAlike({}, { 'talos.patches': { worker: [patch] } }), false);
  });
});

import assert from 'node:assert/strict';
import { RELEASES } from '../compat/releases';
import { powerCut } from '../support/engine-cluster';
import { LabHistory } from '../support/labHistory';
import { testNetwork } from '../support/network';
import { outcomesOf, phaseOf, untilEvent } from '../support/run-events';

const BASE = 234;
const [FIRST, SECOND] = ['lab-work-1', 'lab-work-2'];

describe('a node whose replacement was stopped', function () {
  this.bail(true);
  let site: LabHistory;

  before(async () => (site = await LabHistory.start('earlier', BASE, 1, RELEASES['0.6.0'])));
  beforeEach(() => assert.deepEqual(site.violations(), []));
  after(() => site?.cluster.engine.close());

  async function ops(...args: string[]): Promise<string[]> {
    const { exitCode, begun, output } = await site.run(args);
    assert.deepEqual([exitCode, site.violations()], [0, []], output);
    return begun;
  }

  async function killWithNewVm(node: string): Promise<void> {
    const run = site.cluster.begin('roll', '--yes', '--json', '--nodes', node);
    const ended = site.cluster.engine.finished(run);
    await untilEvent(run, phaseOf(node, 'configure'));
    powerCut(run);
    await ended;
  }

  it('gets a new VM that joins, after release 0.6.0 has returned it to service', async () => {
    const { cluster } = site;
    const { generation } = cluster.vm(FIRST);
    cluster.install('earlier');
    const run = cluster.begin('roll', '--yes', '--json', '--replace', FIRST);
    const ended = cluster.engine.finished(run);
    await untilEvent(run, phaseOf(FIRST, 'drain'));
    run.kill('SIGINT');
    assert.deepEqual(outcomesOf(await ended), { [FIRST]: 'restored' });
    cluster.install('current');
    const { resources } = JSON.parse((await cluster.pulumi('stack', 'export')).stdout).deployment;
    assert.deepEqual(resources.find(({ urn }: { urn: string }) => urn.endsWith(`::${FIRST}-config`)).ignoreChanges, [
      '*',
    ]);

    await ops('roll', '--replace', FIRST);
    assert.notEqual(cluster.vm(FIRST).generation, generation);
  });

  it('is finished before another node, if its new VM has another address', async () => {
    site.cluster.set(['nodes', SECOND, 'address'], testNetwork(BASE).map('10.20.67.99'));
    await killWithNewVm(SECOND);
    site.cluster.set(['nodes', FIRST, 'address'], testNetwork(BASE).map('10.20.67.98'));
    assert.deepEqual(await ops('roll'), [SECOND, FIRST]);
    assert.deepEqual((await site.status()).differences, []);
  });
});

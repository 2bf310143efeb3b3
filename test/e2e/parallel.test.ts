import assert from 'node:assert/strict';
import { cordoned, powerCut, waitForOutput, talosVersions } from '../support/engine-cluster';
import type { Finished } from '../support/engine-lab';
import { ParallelCluster, WORKERS } from '../support/parallel-cluster';
import { assertInvariants } from '../support/invariants';

const BASE = 124;

/** The tests set how many workers the safety monitor allows out of service; the driver cannot. */
describe('roll --parallel', () => {
  let cluster: ParallelCluster;
  const rollout = { nodeReadyTimeout: 40, maxRemediations: 1, healthTimeout: 60, healthCheckTimeout: 15 };

  before(async () => {
    cluster = await ParallelCluster.start(BASE, rollout);
  });

  after(async () => {
    await cluster?.engine.close();
  });

  it('finishes both nodes in a second run after a kill while a VM is created', async () => {
    const { engine } = cluster;
    const { pair, target } = await cluster.pair();
    engine.lab.monitor.allowWorkersOut(2);
    const first = await killedAt(pair, pair[0], 'create VM');
    await namesBoth(pair);
    const again = await engine.proxOps('roll', '--yes', '--parallel', '2', '--nodes', ...pair);
    assert.equal(again.code, 0, `${first.output}\n--- run again:\n${again.output}`);
    for (const name of pair) assert.equal(talosVersions(engine)[name], target, again.output);
    await assertAllInService();
    await assertInvariants(engine);
    engine.lab.monitor.allowWorkersOut(1);
  });

  async function killedAt(pair: string[], node: string, at: string): Promise<Finished> {
    const driver = cluster.engine.begin('roll', '--yes', '--json', '--parallel', '2', '--nodes', ...pair);
    const finished = cluster.engine.finished(driver);
    await waitForOutput(driver, phase(node, at));
    powerCut(driver);
    return finished;
  }

  async function namesBoth(pair: string[]): Promise<void> {
    for (const command of ['status', 'unlock']) {
      const { stdout } = await cluster.engine.proxOps(command);
      const [, ...names] = /has not finished (\S+) and (\S+), which may be out of service/.exec(stdout) ?? [];
      assert.deepEqual(names.sort(), pair.toSorted(), `${command}: ${stdout}`);
    }
  }

  function phase(node: string, name: string): RegExp {
    return new RegExp(`"phase\\.started","node":"${node}","phase":"${name}"`);
  }

  async function assertAllInService(): Promise<void> {
    for (const name of WORKERS) assert.equal(await cordoned(cluster.engine, name), false, name);
    const status = await cluster.engine.proxOps('status');
    assert.match(status.stdout, /No rollout is in progress\./);
    assert.match(status.stdout, /LINSTOR reports no fault/);
  }
});

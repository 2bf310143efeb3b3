import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { cordoned, generations, release, waitForOutput, talosVersions } from '../support/engine-cluster';
import { RolloutCluster } from '../support/rollout-cluster';
import { assertInvariants } from '../support/invariants';

describe('concurrent runs, Ctrl-C and a closed terminal', () => {
  let cluster: RolloutCluster;

  before(async () => {
    cluster = await RolloutCluster.start(116, { lockTimeout: 1 });
    await release(cluster.engine, 'v1.12.5');
  });

  after(async () => {
    await cluster.engine.close();
  });

  it('lets only one of two runs work; the other exits with 5 and names it', async () => {
    const { engine } = cluster;
    const first = engine.begin('roll', '--yes', '--json', '--nodes', 'k8s-work-1');
    const finished = engine.finished(first);
    await waitForOutput(first, /"phase\.started","node":"k8s-work-1","phase":"drain"/);
    const second = await engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-2');
    assert.equal(second.code, 5, second.output);
    assert.match(second.output, /The stack is locked: held by \S+@\S+ \(pid \d+\) since .* Gave up after 1 s/);
    assert.equal((await finished).code, 0);
    assert.equal(talosVersions(engine)['k8s-work-2'], 'v1.12.4');
    await assertInvariants(engine);
  });

  /** Sends a signal to the whole process group, as a terminal does. */
  function signalGroup({ pid }: ChildProcess, signal: 'SIGINT' | 'SIGHUP'): void {
    assert.ok(pid);
    process.kill(-pid, signal);
  }

  it('treats one Ctrl-C as one, though the terminal and npm both send it', async () => {
    const node = 'k8s-work-1';
    const { engine } = cluster;
    await cluster.releaseFor(node);
    const before = generations(engine);
    const driver = engine.beginInGroup('roll', '--yes', '--json', '--nodes', node);
    const finished = engine.finished(driver);
    await waitForOutput(driver, new RegExp(`"phase\\.started","node":"${node}","phase":"drain"`));
    signalGroup(driver, 'SIGINT');
    driver.kill('SIGINT');
    const { code, output } = await finished;
    assert.equal(code, 130, output);
    assert.doesNotMatch(output, /Stopped at once|received; terminating/);
    assert.deepEqual(generations(engine), before);
    assert.equal(await cordoned(engine, node), false);
    await assertInvariants(engine);
  });

  it('finishes the node after Ctrl-C on a terminal once its VM is deleted', async () => {
    const { engine } = cluster;
    const target = await cluster.releaseFor('k8s-work-1');
    const driver = engine.beginInGroup('roll', '--yes', '--json', '--nodes', 'k8s-work-1');
    const finished = engine.finished(driver);
    await waitForOutput(driver, /"phase\.started","node":"k8s-work-1","phase":"create VM"/);
    signalGroup(driver, 'SIGINT');
    driver.kill('SIGINT');
    const { code, output } = await finished;
    // It was the last node, so the run is complete.
    assert.equal(code, 0, output);
    assert.doesNotMatch(output, /Stopped at once|received; terminating/);
    assert.equal(talosVersions(engine)['k8s-work-1'], target);
    assert.equal(await cordoned(engine, 'k8s-work-1'), false);
    await assertInvariants(engine);
  });

  it('restores the node after the terminal was closed', async () => {
    const { engine } = cluster;
    await cluster.releaseFor('k8s-work-1');
    const before = generations(engine);
    const driver = engine.beginInGroup('roll', '--yes', '--nodes', 'k8s-work-1');
    const finished = engine.finished(driver);
    await waitForOutput(driver, /k8s-work-1.*drain/);
    driver.stdout?.destroy();
    driver.stderr?.destroy();
    signalGroup(driver, 'SIGHUP');
    // Both the shell and the kernel send the signal when a terminal closes.
    signalGroup(driver, 'SIGHUP');
    const { code } = await finished;
    assert.equal(code, 130);
    assert.deepEqual(generations(engine), before);
    assert.equal(await cordoned(engine, 'k8s-work-1'), false);
    await assertInvariants(engine);
  });

  it('continues when its output is closed', async () => {
    const { engine } = cluster;
    const target = await cluster.releaseFor('k8s-work-1');
    const driver = engine.begin('roll', '--yes', '--nodes', 'k8s-work-1');
    const finished = engine.finished(driver);
    await waitForOutput(driver, /k8s-work-1.*drain/);
    driver.stdout?.destroy();
    driver.stderr?.destroy();
    const { code } = await finished;
    assert.equal(code, 0);
    assert.equal(talosVersions(engine)['k8s-work-1'], target);
    await assertInvariants(engine);
  });
});

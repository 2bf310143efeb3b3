import assert from 'node:assert/strict';
import { keptServing } from '../../../lab/real/tally';
import { eventually, type RealLab, shellOn } from '../harness';

/** The tests of an application that does not come back. They need two workers, and leave the control plane outdated. */
export function testComeBack(cluster: () => RealLab): void {
  let lab: RealLab;

  before(async () => {
    lab = cluster();
    await lab.succeeds('monitor', '--wait');
  });

  it('stops the rollout after one worker, also when it is run again', async () => {
    // Its first pod is made ready by hand, so no later one is.
    const readinessProbe = { exec: { command: ['test', '-e', '/tmp/paired'] }, periodSeconds: 2, timeoutSeconds: 10 };
    await lab.apply(shellOn('lab-work-1', 'zigbee', 'sleep 7200', {}, { readinessProbe }));
    await eventually(() => lab.kubectl('exec', 'deployment/zigbee', '--', 'touch', '/tmp/paired'));
    await lab.kubectl('rollout', 'status', '--timeout=2m', 'deployment/zigbee');
    lab.set('talos.extensions.standard', ['siderolabs/qemu-guest-agent', 'siderolabs/iscsi-tools']);
    lab.set('rollout', {
      rollback: 'manual',
      healthTimeout: 40,
      healthCheckTimeout: 20,
      healthTries: 1,
      maxRemediations: 0,
    });

    const { replaced } = await lab.watching(async () => {
      for (const attempt of ['first', 'second']) {
        const { code, output } = await lab.command('run', 'prox-ops', 'roll', '--yes', '--role', 'worker');
        assert.equal(code, 4, `${attempt} run\n${output}`);
        assert.match(output, /Deployment default\/zigbee has 0 of 1 pods Ready/);
      }
    });

    assert.deepEqual(replaced, ['lab-work-1']);
  });

  it('lets the rollout continue once it is deleted, here with an upgrade in place', async () => {
    const bootId = () => lab.kubectl('get', 'node', 'lab-work-2', '-o', 'jsonpath={..bootID}');
    const before = await bootId();
    await lab.kubectl('delete', 'deployment/zigbee');
    lab.set('rollout', undefined);

    const { replaced, requests } = await lab.watching(() =>
      lab.proxOps('roll', '--yes', '--role', 'worker', '--strategy', 'in-place'),
    );

    assert.deepEqual(replaced, []);
    assert.notEqual(await bootId(), before);
    assert.ok(keptServing(requests), JSON.stringify(requests));
  });
}

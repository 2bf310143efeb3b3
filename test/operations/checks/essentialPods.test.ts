import assert from 'node:assert/strict';
import { LivedIn, ownedBy } from '../storage/livedIn';
import { expectStepError } from '../support/expectStepError';

const WORKS = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };

describe('a broken pod of the pod network or the control plane', () => {
  let home: LivedIn;
  beforeEach(() => (home = new LivedIn()));

  /** @returns its repair. */
  const crashes = (name: string, node: string, minutes = 10) => {
    const path = `/api/v1/namespaces/kube-system/pods/${name}-${node}`;
    const isStatic = name.startsWith('kube-');
    const lastTransitionTime = new Date(home.world.clock.now() - minutes * 60_000).toISOString();
    const pod = {
      metadata: { namespace: 'kube-system', ...(isStatic ? ownedBy('Node', node) : ownedBy('DaemonSet', name)) },
      spec: { nodeName: node, volumes: name === 'cilium' ? [{ hostPath: { path: '/etc/cni/net.d' } }] : [] },
    };
    home.world.inputs(node);
    home.world.kubernetes.put(path, {
      ...pod,
      status: {
        phase: 'Running',
        conditions: [{ type: 'Ready', status: 'False', lastTransitionTime }],
        containerStatuses: [{ name, state: { waiting: { reason: 'CrashLoopBackOff' } } }],
      },
    });
    return () => home.world.kubernetes.put(path, { ...pod, status: WORKS });
  };
  const isBlocked = async (...args: Parameters<LivedIn['plan']>) =>
    /^blocker .*system pods/m.test(await home.plan(...args));

  for (const [name, node, subject] of [
    ['cilium', 'w2', 'kube-system/cilium'],
    ['kube-scheduler', 'c2', 'c2:kube-scheduler'],
  ] as const)
    it(`blocks the change of another node, until it is accepted: ${name}`, async () => {
      crashes(name, node);
      const words = new RegExp(`kube-system/${name}-${node} on ${node} does not start.*acceptMissing=${subject}`, 's');
      assert.match(await home.plan(), words);
      assert.ok(!(await home.findings()).some(({ code }) => code === 'health-check-ignored'));
      await expectStepError(home.firstStep(), words);
      home.world.set({ acceptMissing: [subject] });
      assert.equal(await isBlocked(), false);
      await home.firstStep();
    });

  it('is only waited for while it may be a restart', async () => {
    const repair = crashes('kube-scheduler', 'c2', 0);
    assert.equal(await isBlocked(), false);
    home.world.clock.after(40_000, repair);
    await home.firstStep();
    assert.ok(home.world.clock.elapsed() >= 40_000);
  });

  it('does not block what may repair it', async () => {
    crashes('cilium', 'w1');
    assert.equal(await isBlocked(['w1', 'w3']), false);
    crashes('cilium', 'w2');
    for (const how of [{ action: 'reboot' }, { action: 'roll back' }, { from: 'v1.13.0' }] as const)
      assert.equal(await isBlocked(['w1'], how), false, JSON.stringify(how));
    assert.equal(await isBlocked(['w3', 'w1'], { action: 'apply' }), false);
    await home.firstStep();
  });

  it('blocks a new release if it is broken on further nodes', async () => {
    for (const node of ['w1', 'w2']) crashes('cilium', node);
    assert.equal(await isBlocked(['w1', 'w2'], { from: 'v1.12.4' }), true);
    assert.equal(await isBlocked(['w1', 'w2'], { action: 'upgrade' }), true);
  });

  it('stops a run whose first repair has not helped', async () => {
    for (const node of ['w1', 'w2']) crashes('cilium', node);
    await home.firstStep({ action: 'reboot' });
    await home.lastStep();
    await expectStepError(home.firstStep({ action: 'reboot' }, 'w2'), /cilium-w1 on w1 does not start/);
  });

  it('is not meant by any other system pod, which is only ignored', async () => {
    crashes('exporter', 'w2');
    assert.equal(await isBlocked(), false);
    await home.firstStep();
  });
});

import assert from 'node:assert/strict';
import { TalosError } from '@prox-ops/operations/clients/talos';
import type { RollRequest } from './request';
import { Scenario } from './scenario';

const [OLD, NEW] = ['v1.12.4', 'v1.12.5'];
const KILL = { kind: 'kill', who: 'both' } as const;

/** One node that is upgraded in place. The rules of the simulation also check its next boot whenever the lease is free. */
async function upgrading(node: string, request: Partial<RollRequest> = {}) {
  const site = await Scenario.start({ nodes: [node], method: 'upgrade', keepsDisks: true, ...request });
  const { machines, clock } = site.world;
  const vm = machines.of(node)!;
  const wait = () => clock.run(clock.delay(90_000), 1e8);
  const spoilNewRelease = (defect: 'boot' | 'kubelet' | undefined) => {
    machines.spoil = () => undefined;
    machines.onBoot = (one) => void (one.broken = one.release.talos === NEW ? defect : undefined);
  };
  const byHand = (act: 'bootFromMenu' | 'revert' | 'reboot') => (machines[act](vm), wait());
  const assertStaysOn = async (talos: string) => {
    assert.equal(vm.release.talos, talos, site.story);
    await byHand('reboot');
    assert.equal(vm.release.talos, talos, site.story);
    assert.equal(machines.of(node), vm, 'it keeps its VM');
    site.assertHealthy();
  };
  /** The next installation changes the default, and its client ends before the reboot. */
  const killBeforeReboot = (talos: string) => {
    const reboot = site.world.truth.reboot.bind(site.world.truth);
    site.world.truth.reboot = (process, one, installed, schematic = one.release.schematic) => {
      if (installed !== talos) return reboot(process, one, installed, schematic);
      site.world.truth.reboot = reboot;
      machines.install(one, { talos, schematic });
      site.kill(process, 'both');
    };
  };
  const installations = () => site.story.match(/: installing \S+:v/g)?.length;
  return { site, vm, spoilNewRelease, byHand, assertStaysOn, killBeforeReboot, installations };
}

async function afterBootMenu(node: string, request?: Partial<RollRequest>) {
  const scene = await upgrading(node, request);
  scene.spoilNewRelease('boot');
  await scene.site.expect(4, scene.site.roll());
  await scene.byHand('bootFromMenu');
  assert.deepEqual([scene.vm.release.talos, scene.vm.nextBoot?.talos], [OLD, NEW]);
  return scene;
}

describe('a node whose owner has chosen the previous Talos in the boot menu', () => {
  const clusters: Record<string, [string, Partial<RollRequest>]> = {
    'a worker': ['w1', {}],
    'the only control plane': ['c1', { oneControlPlane: true }],
    'a node without a VM': ['w1', { metal: ['w1'] }],
  };
  for (const [title, [node, request]] of Object.entries(clusters))
    for (const command of ['abort', 'rollback'] as const)
      it(`boots that release again after ${command}: ${title}`, async () => {
        const { site, assertStaysOn } = await afterBootMenu(node, request);
        await site.expect(0, command === 'abort' ? site.abort() : site.rollback(node));
        await assertStaysOn(OLD);
      });

  it('boots that release again after a roll without the new one', async () => {
    const { site, assertStaysOn } = await afterBootMenu('w1');
    site.file.edit('active: b', 'active: a');
    await site.expect(0, site.roll());
    await assertStaysOn(OLD);
  });

  it('boots that release again after a roll that only changes Kubernetes', async () => {
    const { site, assertStaysOn } = await afterBootMenu('c1', { oneControlPlane: true });
    site.file.edit(`talos: ${NEW}, kubernetes: v1.34.1`, `talos: ${OLD}, kubernetes: v1.34.2`);
    site.world.showApiServerVersions();
    await site.expect(0, site.roll());
    await assertStaysOn(OLD);
  });

  it('keeps that release in its menu if a roll tries the broken one again', async () => {
    const { site, byHand, assertStaysOn } = await afterBootMenu('c1', { oneControlPlane: true });
    await site.expect(4, site.roll());
    await byHand('bootFromMenu');
    await site.expect(0, site.abort());
    await assertStaysOn(OLD);
  });

  it('gets the new release from a roll once that boots', async () => {
    const { site, spoilNewRelease, assertStaysOn } = await afterBootMenu('w1');
    spoilNewRelease(undefined);
    await site.expect(0, site.roll());
    await assertStaysOn(NEW);
  });

  it('is not rebooted into the broken release', async () => {
    const { site, vm } = await afterBootMenu('c1', { oneControlPlane: true });
    const { bootId } = vm;
    await site.expect(5, site.reboot('laptop', 'c1'));
    assert.equal(vm.bootId, bootId);
    assert.match(site.story, /The next boot of c1 may start another Talos[^]*npx prox-ops abort/);
  });

  it('stays out of service while its own release cannot be installed', async () => {
    const { site, assertStaysOn } = await afterBootMenu('w1');
    const { onSession } = site.world;
    site.world.onSession = ({ talos }) =>
      void (talos.upgrade = () => Promise.reject(new TalosError('other', 'error pulling upgrade image')));
    await site.expect(/w1 is still out of service/, site.abort());
    await site.expect(4, site.roll());
    site.world.onSession = onSession;
    await site.expect(0, site.abort());
    await assertStaysOn(OLD);
  });

  it('needs another installation after an abort that was killed, and the menu once more', async () => {
    const { site, byHand, assertStaysOn } = await afterBootMenu('w1');
    const { onSession } = site.world;
    site.world.onSession = ({ talos }) =>
      void (talos.upgrade = () => {
        for (const process of site.world.processes.values()) process.kill();
        return new Promise(() => undefined);
      });
    await site.expect('killed', site.abort());
    site.world.onSession = onSession;
    await byHand('bootFromMenu');
    await site.expect(0, site.abort());
    await assertStaysOn(OLD);
  });

  it('boots that release again after its replacement was begun and aborted', async () => {
    const { site, spoilNewRelease, byHand, assertStaysOn } = await upgrading('w1');
    spoilNewRelease('boot');
    await site.expect(4, site.roll());
    site.faults.add({ step: 'deleting w1-evacuation', request: 1, fault: KILL });
    await site.expect('killed', site.rollback('w1'));
    await byHand('bootFromMenu');
    await site.expect(0, site.abort());
    await assertStaysOn(OLD);
  });

  it('stays drained if the stack file no longer has it', async () => {
    const { site } = await afterBootMenu('w1');
    site.file.edit(/^ +w1:.*\n/m, '');
    await site.expect(/w1 cannot return to service, because its next boot may start another Talos/, site.abort());
  });
});

describe('the next boot of a node after an unfinished upgrade', () => {
  it('starts the previous release after Talos has fallen back to it, and an abort', async () => {
    const { site, spoilNewRelease, byHand, assertStaysOn } = await upgrading('w1');
    spoilNewRelease('boot');
    await site.expect(4, site.roll());
    await byHand('revert');
    await site.expect(0, site.abort());
    await assertStaysOn(OLD);
  });

  it('starts the new release after a roll, although a killed rollback had installed the previous one', async () => {
    const { site, vm, spoilNewRelease, killBeforeReboot, assertStaysOn } = await upgrading('w1');
    spoilNewRelease('kubelet');
    killBeforeReboot(OLD);
    await site.expect('killed', site.roll());
    spoilNewRelease(undefined);
    vm.broken = undefined;
    site.world.machines.restartKubelet(vm);
    await site.expect(0, site.roll());
    await assertStaysOn(NEW);
  });

  it('is not taken for the previous release by rollback while neither the machine nor the lease answers', async () => {
    const { site, spoilNewRelease } = await upgrading('c1', { oneControlPlane: true });
    spoilNewRelease('boot');
    await site.expect(4, site.roll());
    // As on another machine, which has no event log of that run.
    site.events.length = 0;
    site.file.edit('strategy:', "acceptMissing: ['c1:answers'], strategy:");
    await site.expect(/the rollout lease could not be read/, site.rollback('c1'));
  });

  it('needs no second installation if the run was killed after the boot', async () => {
    const { site, vm, installations, assertStaysOn } = await upgrading('w1');
    site.faults.add({ step: 'join w1', request: 1, fault: KILL });
    await site.expect('killed', site.roll());
    await site.expect(0, site.roll());
    assert.deepEqual([installations(), vm.otherEntry?.talos], [1, OLD]);
    await assertStaysOn(NEW);
  });

  it('needs no further installation if the rollback was killed in its health checks', async () => {
    const { site, spoilNewRelease, installations, assertStaysOn } = await upgrading('w1');
    spoilNewRelease('kubelet');
    site.faults.add({ step: 'health w1', request: 1, fault: KILL });
    await site.expect('killed', site.roll());
    await site.expect(0, site.abort());
    assert.equal(installations(), 2);
    await assertStaysOn(OLD);
  });
});

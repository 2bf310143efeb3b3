import assert from 'node:assert/strict';
import { leave } from '../../../../../operations/src/migrations/storedProviders';
import { SettingsChange } from '../../../../../operations/src/methods/settings/settingsChange';
import { expectStepError } from '../../../support/expectStepError';
import { assertBlocks, change, cluster, preflight } from '../../../support/preflight';
import type { World } from '../../../support/world';

const GONE = "usb device '1a86:7523' not found";
const UNUSABLE = /mapping zigbee .* pve1: usb device/;

describe('a mapped device that its host no longer has', () => {
  let world: World;

  beforeEach(() => {
    world = cluster();
    world.proxmox.datacenter.usbMappings = new Map([['zigbee', ['pve1']]]);
  });

  const unplug = (): void => void (world.proxmox.datacenter.hosts[0]!.brokenMappings = { 'usb/zigbee': GONE });
  const stepsWith = (next: Record<string, Record<string, string>>) => {
    const { ctx, deps } = world.run('run-1');
    const devices = { next, former: undefined };
    return (step: 'turn' | 'drain' | 'gate') =>
      world.clock.run(
        leave(
          step,
          world.inputs('w1'),
          { ...ctx, change: { action: 'replace', next: { node: world.inputs('w1').node, devices } } },
          deps,
        ),
      );
  };

  it('blocks the plan of a node whose next VM needs it', async () => {
    const found = (more: object) => preflight(world, [change(world, 'w1', more)]);
    assert.deepEqual(await found({ usb: ['zigbee'] }), []);
    unplug();
    assertBlocks(await found({ usb: ['zigbee'] }), 'mapped-device-unusable', GONE);
    const [kept] = await found({ usb: ['zigbee'], action: 'upgrade' });
    assert.deepEqual([kept?.severity, kept?.code], ['warning', 'mapped-device-unusable']);
    assert.deepEqual(await found({}), []);
  });

  it('stops a replacement before the drain', async () => {
    unplug();
    await expectStepError(stepsWith({ usb0: { mapping: 'zigbee' } })('turn'), UNUSABLE);
  });

  it('stops a restart before the VM is shut down', async () => {
    unplug();
    const nextVm = { usb0: { mapping: 'zigbee' } };
    const settings = { method: 'restart' as const, nextVm, updateVm: () => assert.fail(), timeout: 60 };
    const restart = new SettingsChange(world.inputs('w1'), world.run('run-1'), settings);
    await expectStepError(world.clock.run(restart.leave()), UNUSABLE);
  });

  it('stops the deletion of the VM if it was unplugged during the drain, unless the next VM does without it', async () => {
    const step = stepsWith({ usb0: { mapping: 'zigbee' } });
    await step('turn');
    await step('drain');
    unplug();
    await expectStepError(step('gate'), UNUSABLE, /remove zigbee from w1/);
    await stepsWith({})('gate');
  });
});

import assert from 'node:assert/strict';
import { liveOptions, plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { nextVm } from '../../../config/machines/vmHardware';
import { planCluster } from '../../../config/plan';
import { validate } from '../../../config/validate';
import type { Sides } from '../../../driver/plan/drift/sides';
import { editsForNextVm } from '../../../driver/plan/machines/editsForNextVm';
import { compareVm } from '../../../driver/plan/machines/vm';
import { twoHosts } from '../../support/two-hosts';

function worker(vm: object) {
  const config = validate(twoHosts({ 'nodes.work-1.vm': vm }));
  const wanted = planCluster(config).nodes[1]!;
  return { config, wanted, args: nextVm(config, wanted) };
}

/** A VM that was made with `before` and has these further options, against a stack file with `after`. */
function compared(before: object, further: Record<string, string>, after: object) {
  const [{ args }, { config, wanted }] = [worker(before), worker(after)];
  const options = { ...plannedOptions(args), ...liveOptions(further, wanted.vmId) };
  const sides = { wanted, recorded: { vm: args }, live: { options, row: { vmid: 101, node: 'odin' } } };
  const warnings = editsForNextVm(config, sides as unknown as Sides);
  return {
    differences: compareVm(config, wanted, options, args),
    warnings: warnings.map(({ message, next }) => `${message} ${next?.text}`).join('\n'),
  };
}

describe("the options of a VM in Proxmox's own words", () => {
  const options = { hotplug: 'disk,network', rng0: '/dev/urandom,max_bytes=2048', shares: '500' };

  it('are no difference once the stack file has them, and no argument of the provider', () => {
    const vm = { options: { ...options, shares: 500 } };
    assert.deepEqual(compared({}, options, vm), { differences: [], warnings: '' });
    assert.deepEqual(worker(vm).args, worker({}).args);
  });

  it('are named with the lines that keep them', () => {
    const { differences } = compared({}, { ...options, affinity: '0-3', kvm: '0' }, {});
    const kept = differences.filter(({ toKeep }) => toKeep?.includes('options'));
    assert.deepEqual(
      kept.map(({ setting }) => setting),
      Object.keys(options),
    );
  });

  it('are an edit for the next VM if the present one lacks them', () => {
    const { differences, warnings } = compared({}, {}, { options: { rng0: 'source=/dev/urandom', hotplug: 0 } });
    assert.ok(differences.every(({ isManualChange }) => !isManualChange));
    assert.match(
      warnings,
      /gets hotplug only with its next VM.*--hotplug 0\n.*qm set 101 --rng0 .?source=\/dev\/urandom/,
    );
  });

  for (const [option, value, reason] of [
    ['args', '-cpu host', /only root@pam/],
    ['reboot', 0, /stay off/],
    ['hotplug', 'disk,memory', /does not see all memory/],
    ['hotplug', 'disk,gpu', /hotplug/],
    ['rng0', 'source=/dev/hwrng', /hardware random generator/],
    ['rng0', '/dev/random,period=0', /random device like/],
    ['rng0', 'period=5,source=/dev/random,period=6', /random device like/],
  ] as const)
    it(`are refused in the stack file with ${option}: ${value}`, () =>
      assert.throws(() => worker({ options: { [option]: value } }), reason));
});

describe('a speed limit that was deleted from the stack file', () => {
  const limited = (system: object) => ({ disks: { system } });

  it('is named in the plan if it was the last one of its disk', () =>
    assert.match(
      compared(limited({ mbps_rd: 400 }), {}, {}).warnings,
      /keeps the speed limit system\.mbps_rd \(400\)/,
    ));

  it('is not named if the disk has another one, because the update lifts it', () =>
    assert.equal(compared(limited({ mbps_rd: 400, mbps_wr: 9 }), {}, limited({ mbps_wr: 9 })).warnings, ''));
});

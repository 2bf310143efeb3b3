import { answerText, type Linstor } from '../client/client.js';
import type { LinstorPool } from '../client/types.js';
import { sameName } from '../rules.js';
import type { PollResult } from '../../../runtime/time/waiting.js';
import type { Step } from '../../../step/step.js';
import { errorsOf, waitForLinstor } from './guard.js';
import { fenced, requireLease, recordProgress } from '../../../lease/rolloutLease.js';
import { named } from '../../../runtime/words.js';

/**
 * Waits until the storage pools of a replaced node have capacity. Its new disks are blank, but LINSTOR still lists the
 * old pools. The Piraeus operator creates a volume group only if LINSTOR has no such pool, so the empty entry of a pool
 * that it manages is deleted first. On a kept data disk the pool exists: without capacity, the disk is missing.
 * @param kept the pools are on a kept data disk. @throws Refusal when a pool stays without capacity.
 */
export async function waitForPools(step: Step, linstor: Linstor, kept: boolean): Promise<void> {
  const deleted = new Set<string>();
  const look = async (): Promise<PollResult<void>> => {
    const pools = (await linstor.pools()).filter(
      (pool) => sameName(pool.node_name, step.node.name) && pool.provider_kind !== 'DISKLESS',
    );
    const empty = pools.filter(({ total_capacity: total }) => total === 0);
    const { progress } = await requireLease(step);
    for (const pool of empty.filter((pool) => !kept && isManaged(pool) && !deleted.has(pool.storage_pool_name))) {
      deleted.add(pool.storage_pool_name);
      await deleteEmptyPool(step, linstor, pool.storage_pool_name);
    }
    const usable = pools.filter((pool) => !empty.includes(pool)).map((pool) => pool.storage_pool_name);
    const expected = new Set([...(progress.pools ?? []), ...empty.map((pool) => pool.storage_pool_name)]);
    const missing = [...expected].filter((name) => !usable.includes(name));
    return missing.length === 0 ? { done: undefined } : { waiting: `LINSTOR shows no capacity for ${named(missing)}` };
  };
  const { name, address } = step.node;
  const repair =
    `look at its disks: talosctl --nodes ${address} get disks\nLinux can exchange the names /dev/sda and /dev/sdb: then ` +
    'restart the VM. Otherwise correct source.hostDevices in the LinstorSatelliteConfiguration, or, without the Piraeus ' +
    'operator, create the pool in LINSTOR';
  const fix = kept ? `check that the data disk of ${name} is attached to its VM` : repair;
  const failure = `The storage pools of ${name} were not usable`;
  await waitForLinstor(step, { failure, timeout: step.settings.linstorSettleTimeout, look, remedy: () => ({ fix }) });
}

async function deleteEmptyPool(step: Step, linstor: Linstor, pool: string): Promise<void> {
  const { progress } = await requireLease(step);
  // Recorded first: after a crash the pool is missing, and only the lease shows that it should exist.
  await recordProgress(step, { pools: [...new Set([...(progress.pools ?? []), pool])] });
  const errors = errorsOf(await fenced(step, () => linstor.deletePool(step.node.name, pool)));
  if (errors.length > 0) step.report(`LINSTOR keeps the empty storage pool ${pool}: ${answerText(errors)}`);
  else step.report(`deleted the empty storage pool ${pool} in LINSTOR, so that the Piraeus operator recreates it`);
}

/** Whether an operator recreates the pool when it is deleted. */
function isManaged({ props = {} }: LinstorPool): boolean {
  return Object.keys(props).some((key) => /^Aux\/[^/]+\/managed-by$/.test(key));
}

import type { Settings } from './contract.js';

/** Defaults. All durations in seconds. */
export const DEFAULT_SETTINGS: Settings & { linstorReachTimeout: number } = {
  linstorGuardEnabled: true,
  linstorStoragePool: 'lvm-thick',
  linstorEvacuationTimeout: 45 * 60,
  linstorSettleTimeout: 30 * 60,
  linstorReachTimeout: 120,
  drainTimeout: 300,
  drainAttempts: 3,
  evictUnmanagedPods: false,
  nodeReadyTimeout: 600,
  etcdTimeout: 600,
  snapshotDirectory: '.prox-ops/snapshots',
  healthTimeout: 300,
  healthCheckTimeout: 30,
  healthPasses: 2,
  healthTries: 3,
  maxRemediations: 2,
  rebootMode: 'powercycle',
  leaseNamespace: 'kube-system',
};

/** Storage pools whose replicas must move to other nodes before the VM is deleted. */
export function guardedPools({ linstorStoragePool: pool, linstorFormerPool: former }: Settings): string[] {
  return former === undefined ? [pool] : [pool, former];
}

/** The sections of a stack's settings that the steps read. */
export interface StackSettings {
  /** Also has settings of the driver. The steps do not get those, so that changing them updates no node. */
  rollout: Partial<Settings> & { networkProbe?: boolean };
  linstor?:
    | {
        guardEnabled: boolean;
        storagePool: string;
        alwaysEvacuate?: boolean | undefined;
        evacuationTimeout: number;
        settleTimeout: number;
      }
    | undefined;
  talos?: { patches: Record<string, object[]> };
  nodes?: Record<string, { patches: object[] }>;
}

/** Talos fills the system disk, so a raw volume fits there only if a patch limits the size of EPHEMERAL. */
function hasRawVolumeOnSystemDisk({ talos, nodes = {} }: StackSettings): boolean {
  type Patch = {
    kind?: string;
    name?: string;
    provisioning?: { maxSize?: unknown; diskSelector?: { match?: string } };
  };
  const patches = [...Object.values(talos?.patches ?? {}), ...Object.values(nodes).map((node) => node.patches)];
  const all = patches.flat() as Patch[];
  const mayBeThere = ({ kind, provisioning }: Patch): boolean =>
    kind === 'RawVolumeConfig' && !/!\s*system_disk|symlinks/.test(provisioning?.diskSelector?.match ?? '');
  return all.some(mayBeThere) && all.some(({ name, provisioning }) => name === 'EPHEMERAL' && provisioning?.maxSize);
}

/** These are left out if they are empty. */
const LISTS = ['expendableVolumes', 'safeDrivers', 'acceptMissing', 'operatorBudgets', 'acceptedCephWarnings'] as const;

/** The settings that the lifecycle steps of a stack run with. */
export function stepSettings(stack: StackSettings): Settings {
  const { rollout, linstor } = stack;
  const known = Object.entries(rollout).filter(([name]) => name in DEFAULT_SETTINGS);
  const { networkProbe = true, probeImage } = rollout;
  const lists = LISTS.filter((name) => rollout[name]?.length).map((name) => [name, rollout[name]] as const);
  return {
    ...DEFAULT_SETTINGS,
    ...Object.fromEntries(known),
    ...(networkProbe && probeImage !== undefined && { probeImage }),
    ...Object.fromEntries(lists),
    ...(hasRawVolumeOnSystemDisk(stack) && { rawVolumeOnSystemDisk: true }),
    ...(rollout.checks?.length && { checks: rollout.checks }),
    ...(linstor && {
      linstorGuardEnabled: linstor.guardEnabled,
      linstorStoragePool: linstor.storagePool,
      ...(linstor.alwaysEvacuate === true && { alwaysEvacuate: true }),
      linstorEvacuationTimeout: linstor.evacuationTimeout,
      linstorSettleTimeout: linstor.settleTimeout,
    }),
  };
}

import type { Session } from '@prox-ops/operations/clients/session';
import { cephLostWithVms } from '@prox-ops/operations/systems/rook/commands';
import { patchesOf } from '../../../config/nodes/bootConfiguration';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import type { VmOfState } from './machines';

/** What the data on kept disks depends on. */
export interface KeptDisks {
  /** Ceph clusters that lose their monitors. Undefined: Kubernetes does not answer. */
  ceph: string[] | undefined;
  /** Nodes with a volume that only the TPM of their VM can open. */
  sealed: string[];
}

/** Undefined if no VM with a data disk is deleted. Never throws. */
export async function keptDisks(
  config: StackConfig,
  machines: Pick<VmOfState, 'vmId' | 'found'>[],
  connect: () => Promise<Session>,
): Promise<KeptDisks | undefined> {
  const deleted = machines.filter(({ found }) => found === 'ours').map(({ vmId }) => vmId);
  const nodes = planCluster(config).nodes.filter(
    ({ vmId, dataDisks }) => dataDisks.length > 0 && deleted.includes(vmId),
  );
  if (nodes.length === 0) return undefined;
  const addresses = Object.fromEntries(nodes.map(({ name, address }) => [name, address]));
  const ceph = await connect()
    .then((session) => cephLostWithVms(session, addresses))
    .catch(() => undefined);
  return { ceph, sealed: nodes.filter((node) => patchesOf(config, node).some(needsTpm)).map(({ name }) => name) };
}

function needsTpm({ kind, encryption }: Record<string, unknown>): boolean {
  const { keys = [] } = (encryption ?? {}) as { keys?: object[] };
  return /^(User|Raw)VolumeConfig$/.test(String(kind)) && keys.length > 0 && keys.every((key) => 'tpm' in key);
}

/** Names everything that would make the kept disks useless. */
export function keptDisksText({ ceph, sealed }: KeptDisks, deletesSecrets: boolean): string[] {
  const monitors = 'No etcd snapshot has their database. Without it the OSDs are useless, and encrypted ones are lost.';
  const etcd = 'Only etcd knows which volumes are on the data disks, and has the keys of encrypted ones';
  return [
    deletesSecrets
      ? `DATA DISKS: ${etcd}. Without the Talos secrets, no rebuild gets them back.`
      : `${etcd}. To use them again, rebuild from an etcd snapshot.`,
    ...(ceph?.map((name) => `ALSO DELETED: the monitors of Ceph cluster ${name}. ${monitors}`) ?? [
      `IF THE CLUSTER RUNS ROOK-CEPH: its monitors are deleted with the system disks. ${monitors}`,
    ]),
    ...sealed.map((node) => `ALSO DELETED: the TPM of ${node}, which has the only key of a volume on its data disk.`),
  ];
}

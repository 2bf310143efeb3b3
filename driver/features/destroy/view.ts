import { named, counted } from '@prox-ops/operations/runtime/words';
import { type KeptDisks, keptDisksText } from './keptDisks';
import type { VmOfState } from './machines';
import type { SourceReport } from './survey';
import { textTable } from '../../show/table';

export interface DestroyPlan {
  cluster: string;
  machines: VmOfState[];
  /** Number of resources to delete. */
  deleted: number;
  /** Resources to keep, with the reason. */
  kept: { urn: string; why: string }[];
  sources: SourceReport[];
  /** The Talos secrets are deleted too. */
  deletesSecrets: boolean;
  disks?: KeptDisks | undefined;
}

const ACTIONS: Record<VmOfState['found'], string> = {
  ours: 'delete',
  gone: 'already deleted',
  foreign: 'NOT OURS',
  moved: 'skipped',
  unknown: 'skipped',
};

/** Describes a teardown before the user confirms it. */
export function planText(plan: DestroyPlan): string {
  const { machines } = plan;
  const withData = machines.filter(({ found, losesData }) => found === 'ours' && losesData).map(({ name }) => name);
  const byId = machines.toSorted((one, other) => one.vmId - other.vmId);
  const rows = byId.map(({ found, vmId, name, host, template, evidence }) => {
    return [ACTIONS[found], vmId, template ? `${name} (template)` : name, host, evidence];
  });
  const sources = plan.sources.map(({ source, answered, found }) =>
    answered ? `${source}: ${found}` : `${source}: skipped: ${found}`,
  );
  return [
    `Destroy cluster ${plan.cluster}: ${counted(plan.deleted, 'resource')} of the stack.`,
    ...(machines.length > 0 ? [textTable(['', 'VM', 'name', 'host', 'evidence'], rows)] : []),
    'Deleted: the VMs above with the disks that belong to them; templates and images.',
    ...(withData.length > 0
      ? [
          `ALSO DELETED: the data disks of ${named(withData, Infinity)}, which still belong to these VMs. ` +
            'They would be kept only after the nodes were replaced with another release.',
        ]
      : []),
    ...sources,
    plan.deletesSecrets
      ? 'ALSO DELETED: the Talos secrets. Every kubeconfig, talosconfig and etcd snapshot of this cluster becomes useless.'
      : 'Kept: the Talos secrets (in the state and as a copy), and the kubeconfig and talosconfig made from them.',
    'Kept: data disks that belong to VMs named NODE-data, the stack and its history, etcd snapshots, and backups.',
    ...(plan.disks ? keptDisksText(plan.disks, plan.deletesSecrets) : []),
  ].join('\n');
}

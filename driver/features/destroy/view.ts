import { named, counted, ended } from '@prox-ops/operations/runtime/words';
import { type KeptDisks, keptDisksText } from './keptDisks';
import type { VmOfState } from './machines';
import { usersResourceText } from '../../engine/state/usersResources';
import { textTable } from '../../show/table';

export interface DestroyPlan {
  cluster: string;
  machines: VmOfState[];
  /** Number of resources to delete. */
  deleted: number;
  /** From `surveyLosses`. */
  sources: string[];
  /** The Talos secrets are deleted too. */
  deletesSecrets: boolean;
  disks?: KeptDisks | undefined;
  /** The resources of the user's own program. */
  ofUser: Record<'deleted' | 'kept', { urn: string }[]>;
}

const ACTIONS: Record<VmOfState['found'], string> = {
  ours: 'delete',
  gone: 'already deleted',
  foreign: 'NOT OURS',
  moved: 'skipped',
  unknown: 'skipped',
};

/** Describes a teardown before the user confirms it. */
export function destroyPlanText(plan: DestroyPlan): string {
  const { machines } = plan;
  const byId = machines.toSorted((one, other) => one.vmId - other.vmId);
  const rows = byId.map(({ found, vmId, name, host, template }) => {
    return [ACTIONS[found], vmId, template ? `${name} (template)` : name, host];
  });
  const evidence = [...Map.groupBy(byId, (machine) => machine.evidence)].map(([why, same]) => {
    const ids = same.map(({ vmId }) => String(vmId));
    return `${same.length > 1 && same.length === machines.length ? 'Each VM' : `VM ${named(ids, Infinity)}`}: ${ended(why)}`;
  });
  const { deleted, kept } = plan.ofUser;
  return [
    `Destroy cluster ${plan.cluster}: ${counted(plan.deleted, 'resource')} of the stack.`,
    ...(machines.length > 0 ? [textTable(['', 'VM', 'name', 'host'], rows), ...evidence] : []),
    'Deleted: the VMs above with their snapshots, system and scratch disks; templates and images.',
    ...usersLines('ALSO DELETED: your own resources that need the cluster', deleted),
    ...plan.sources,
    plan.deletesSecrets
      ? 'ALSO DELETED: the Talos secrets. Every kubeconfig, talosconfig and etcd snapshot of this cluster becomes useless.'
      : 'Kept: the Talos secrets (in the state), and the kubeconfig and talosconfig made from them.',
    'Kept: data disks, in VMs named NODE-data, the stack and its history, etcd snapshots, and backups.',
    ...usersLines('Kept: your own resources', kept),
    ...(plan.disks ? keptDisksText(plan.disks, plan.deletesSecrets) : []),
  ].join('\n');
}

function usersLines(title: string, resources: { urn: string }[]): string[] {
  return resources.length > 0 ? [`${title}: ${named(resources.map(usersResourceText), Infinity)}.`] : [];
}

import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../../config/plan';
import { valueAt, withValueAt } from '../../../config/reading/values';
import { nodeOfResource } from '../../run/urn';
import { stackConfig } from '../../stack/stackFile';
import { editedOutputs, plain, type StateEntry } from '../state/deployment';
import { DATA_DISK_SIZE_TYPE, DATA_DISK_TYPE, type StackState, VM_TYPE } from '../state/state';
import { type ProxmoxVms, readVms } from './otherProxmox';
import { looksLikeOurs } from '@prox-ops/operations/deletion/identity';
import type { RunContext } from '@prox-ops/operations/runtime/contract/runContext';

type Properties = Record<string, unknown>;

/**
 * Records the host to which Proxmox has migrated a VM. The provider and the steps look for it on the host that the state has.
 * Its node remembers the host of the stack file as `home`, so that a plan distinguishes a migration from an edit of `host`.
 * @returns whether one of the resources was changed.
 */
export async function followMovedVms(
  resources: StateEntry[],
  { proxmox, vms }: Pick<ProxmoxVms, 'vms'> & { proxmox: Pick<ProxmoxVms['proxmox'], 'vm'> },
  report: (what: string) => void,
): Promise<boolean> {
  let hasChanged = false;
  for (const entry of resources.filter(({ type, pendingReplacement }) => type === VM_TYPE && !pendingReplacement)) {
    const node = nodeOfResource(entry.urn, entry.parent);
    const { vmId, name, nodeName, smbios } = plain(entry.inputs ?? {}) as Properties;
    const row = vms.find(({ vmid }) => vmid === vmId);
    // `pulumi refresh` may have read a host that the VM has left again.
    const from = [nodeName, entry.outputs?.['nodeName'] ?? nodeName].find((host) => host !== row?.node);
    // The configuration of a VM on a host that is offline cannot be read.
    if (node === undefined || row?.status === undefined || typeof from !== 'string') continue;
    const vm = await proxmox.vm(row.vmid).catch(onError([ProxmoxError], () => undefined));
    const own = resources.filter(({ urn, parent }) => nodeOfResource(urn, parent) === node);
    const uuids = [valueAt(smbios, ['uuid']), ...own.map(({ inputs }) => valueAt(inputs, ['node', 'uuid']))];
    const seen = { name: row.name, smbios1: `uuid=${vm?.uuid}` };
    const fits = (uuid: unknown): boolean =>
      looksLikeOurs({ kind: 'node', vmId: row.vmid, name: String(name), uuid: String(uuid) }, seen);
    if (!vm || !uuids.filter(Boolean).some(fits)) continue;
    for (const one of own) moveTo(one, String(nodeName), vm.host);
    if (entry.outputs) entry.outputs = editedOutputs({ ...entry.outputs, nodeName: vm.host });
    report(`VM ${row.vmid} (${node}) was migrated from ${from} to ${vm.host}: recorded in the state`);
    hasChanged = true;
  }
  return hasChanged;
}

/**
 * For a preview, which must not write the state: the VMs that Proxmox has migrated to the host which the stack file now has.
 * Otherwise their data disks would count as new, and the plan would show a replacement that no run makes.
 */
export async function withUnrecordedMigrations(stack: Stack, state: StackState): Promise<RunContext> {
  const { nodes: wanted } = await stackConfig(stack);
  const edited = state
    .joinedNodes()
    .filter(({ name, host, home, metal }) => !metal && ![undefined, host, home].includes(wanted[name]?.host));
  const { vms = [] } = (edited.length > 0 && (await readVms(stack, state))) || {};
  const migrated = edited.flatMap(({ name, vmId, host: home }) => {
    const host = vms.find(({ vmid }) => vmid === vmId)?.node;
    return host !== undefined && host === wanted[name]?.host
      ? [[name, { found: { migrated: { host, home } } }] as const]
      : [];
  });
  return { nodes: Object.fromEntries(migrated) };
}

/**
 * Records the host of a template that the stack file no longer needs, so that the provider can delete it. One that is still needed
 * must be migrated back.
 */
export async function followOldTemplates(
  stack: Stack,
  resources: StateEntry[],
  { vms }: Pick<ProxmoxVms, 'vms'>,
  report: (what: string) => void,
): Promise<boolean> {
  let hasChanged = false;
  for (const entry of resources.filter(({ type, inputs }) => type === VM_TYPE && inputs?.['template'] === true)) {
    const { vmId, name, nodeName: from } = plain(entry.inputs) as Properties;
    const row = vms.find((one) => one.vmid === vmId && one.name === name && one.template === 1);
    if (!row || row.node === from) continue;
    const { templates } = planCluster(await stackConfig(stack));
    if (templates.some((one) => one.vmId === vmId && one.name === name)) continue;
    entry.inputs = { ...entry.inputs, nodeName: row.node };
    entry.outputs = editedOutputs({ ...entry.outputs, nodeName: row.node });
    report(`the template ${row.vmid} was migrated to ${row.node}: recorded in the state`);
    hasChanged = true;
  }
  return hasChanged;
}

function moveTo(entry: StateEntry, from: string, to: string): void {
  const path = { [VM_TYPE]: ['nodeName'], [DATA_DISK_TYPE]: ['order', 'host'], [DATA_DISK_SIZE_TYPE]: ['host'] }[
    entry.type
  ];
  const moved = (properties: Properties): Properties => {
    if (valueAt(properties, path ?? ['node', 'host']) !== from) return properties;
    if (path) return withValueAt(properties, path, to) as Properties;
    const { home = from, ...node } = properties['node'] as NodeTarget;
    return { ...properties, node: { ...node, host: to, ...(home !== to && { home }) } };
  };
  if (entry.inputs) entry.inputs = moved(entry.inputs);
  if (entry.outputs) entry.outputs = moved(entry.outputs);
}

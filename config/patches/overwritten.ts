import { nameOf } from '@prox-ops/operations/talosForm/newParts';
import { installDisk } from '../nodes/vmArguments';
import type { NodePlan } from '../plan';
import { Problem } from '../problem';
import { valueAt, type Mapping } from '../reading/values';
import type { StackConfig } from '../schema';
import { inLayers, settingsOf, type PatchLayer } from './layers';
import { patchJson } from '../reading/patchText';

/** Settings in the stack's patches that a later patch of prox-ops overwrites. */
export function overwrittenSettings(config: StackConfig): Problem[] {
  return inLayers(config, overwrittenIn);
}

function* overwrittenIn(layers: PatchLayer[], node: NodePlan): Generator<Problem> {
  for (const [index, { patch, at }] of layers.entries()) {
    if (!at) continue;
    const ours = layers.slice(index).filter((later) => !later.at && nameOf(later.patch) === nameOf(patch));
    for (const [setting, value] of ours.flatMap((later) => settingsOf(later.patch))) {
      const wanted = valueAt(patch, setting);
      // Talos appends lists.
      if (Array.isArray(value) || wanted === undefined) continue;
      if (![patchJson(value), value].includes(patchJson(wanted)))
        yield new Problem(
          [...at, ...setting],
          'a setting that a patch can change',
          'one that prox-ops overwrites',
          `This setting has no effect, because prox-ops overwrites it with ${patchJson(value)}.`,
          { remedy: insteadOf(patch, setting, node) },
        );
    }
  }
}

/** The key of the stack file that sets it, by the beginning of the setting's path. */
const KEYS: Record<string, string> = {
  'cluster.allowSchedulingOnControlPlanes': 'cluster.allowSchedulingOnControlPlanes',
  'machine.install.disk': 'nodes.NAME.metal.installDisk',
  'machine.install.image': 'talos.extensions, or releases.SLOT.images for your own image',
  'machine.kubelet.image': 'releases.SLOT.kubernetes',
  'machine.network.hostname': "the node's name in nodes",
  'machine.nodeLabels': 'nodes.NAME.labels',
  'machine.nodeTaints': 'nodes.NAME.taints',
  HostnameConfig: "the node's name in nodes",
};

function insteadOf(patch: Mapping, setting: string[], node: NodePlan): string {
  const path = [patch.kind, ...setting].filter(Boolean).join('.');
  if (path === 'machine.install.disk' && !node.metal)
    return insteadOfInstallDisk(String(valueAt(patch, setting)), node);
  const [, key] = Object.entries(KEYS).find(([start]) => `${path}.`.startsWith(`${start}.`)) ?? [];
  return `Remove it from the patch${key === undefined ? '' : `, and use this in the stack file instead: ${key}`}.`;
}

/** The name of a VM's system disk follows from its bus. */
function insteadOfInstallDisk(wanted: string, { vm }: NodePlan): string {
  const other = installDisk(vm) === '/dev/vda' ? 'scsi0' : 'virtio0';
  const isOnOtherBus = (other === 'virtio0' ? /^\/dev\/vd|\/virtio-/ : /^\/dev\/sd|\/scsi-/).test(wanted);
  const remove = 'Remove it from the patch: a VM always boots Talos from its system disk.';
  if (!isOnOtherBus) return remove;
  return `${remove} To move that disk to the other bus, set vm.disks.system.interface: ${other}. In proxmox, that key applies to all nodes. A change replaces existing nodes.`;
}

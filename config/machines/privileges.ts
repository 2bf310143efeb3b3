import { holderId } from '@prox-ops/operations/dataDisk/holder';
import { privilegesOn } from '@prox-ops/operations/preflight/rules/proxmox/privileges';
import type { NeededPrivilege } from '@prox-ops/operations/runtime/contract/contract';
import { placeOf } from '../nodes/placement';
import { scratchDisksOf } from '../nodes/scratchDisks';
import { type ClusterPlan, type NodePlan, planCluster, type TemplatePlan } from '../plan';
import type { StackConfig } from '../schema';

const CONFIGURE = 'VM.Config.CDROM VM.Config.CPU VM.Config.Disk VM.Config.HWType VM.Config.Memory VM.Config.Network';
const MAKE = `VM.Allocate VM.Audit ${CONFIGURE} VM.Config.Options`;
const STORE = 'Datastore.AllocateSpace Datastore.Audit';
const IMPORT = 'Datastore.Allocate Datastore.AllocateTemplate Datastore.Audit';

/** All privileges that the machines of this stack file need. @param plan default: all nodes and templates. */
export function neededPrivileges(
  config: StackConfig,
  plan: Pick<ClusterPlan, 'nodes' | 'templates'> = planCluster(config),
): NeededPrivilege[] {
  const { nodes: all, templates } = plan;
  const nodes = all.filter(({ metal }) => !metal);
  const moves = config.proxmox.hosts.length > 1 ? ' VM.Migrate' : '';
  return [
    // Without Pool.Audit, the pool of a VM is not visible, and its replacement would not be added to it.
    ...privilegesOn('/', 'Sys.Audit Sys.Modify'),
    ...privilegesOn('/pool', 'Pool.Audit'),
    ...templates.flatMap(({ vmId }: TemplatePlan) => privilegesOn(`/vms/${vmId}`, `${MAKE} VM.Clone`)),
    ...nodes.flatMap(({ vmId }) => privilegesOn(`/vms/${vmId}`, `${MAKE} VM.Config.Cloudinit VM.PowerMgmt${moves}`)),
    ...nodes.flatMap(({ vmId, dataDisks }) =>
      dataDisks.flatMap(({ slot }) => privilegesOn(`/vms/${holderId(vmId, slot)}`, MAKE)),
    ),
    ...nodes.flatMap((node) =>
      [node, ...node.dataDisks, ...scratchDisksOf(node)].flatMap(({ storage }) =>
        privilegesOn(`/storage/${storage}`, STORE),
      ),
    ),
    ...templates.flatMap((template) => [
      ...privilegesOn(`/storage/${placeOf(config, template, 'storage')}`, STORE),
      ...privilegesOn(`/storage/${placeOf(config, template, 'imageStorage')}`, IMPORT),
      ...privilegesOn(`/sdn/zones/localnetwork/${placeOf(config, template, 'bridge')}`, 'SDN.Use'),
    ]),
    ...nodes.flatMap(deviceNeeds),
  ];
}

function deviceNeeds({ nics, pci, usb, vm, pool }: NodePlan): NeededPrivilege[] {
  const vlans = nics.flatMap(({ bridge, vlan, trunks = [] }) => {
    const tags = [...(vlan === undefined ? [] : [vlan]), ...trunks];
    return tags.length === 0 ? [bridge] : tags.map((tag) => `${bridge}/${tag}`);
  });
  return [
    ...vlans.flatMap((name) => privilegesOn(`/sdn/zones/localnetwork/${name}`, 'SDN.Use')),
    ...pci.flatMap((name) => privilegesOn(`/mapping/pci/${name}`, 'Mapping.Use')),
    ...usb.flatMap((name) => privilegesOn(`/mapping/usb/${name}`, 'Mapping.Use')),
    ...(vm.virtiofs ?? []).flatMap(({ mapping }) => privilegesOn(`/mapping/dir/${mapping}`, 'Mapping.Use')),
    ...(pool === undefined ? [] : privilegesOn(`/pool/${pool}`, 'Pool.Allocate')),
  ];
}

import { isDeepStrictEqual } from 'node:util';
import type { NodePlan } from '../../../config/plan';
import type { RollRequest } from '../request';
import type { World } from '../world/world';
import { generated, renderedWithPatches } from './configuration';
import { ISO, type Shape } from './shapes';

/** Its extensions are in another order than prox-ops would write, so the factory gives it another id. */
const SCHEMATIC = {
  id: 'f'.repeat(64),
  text: 'customization:\n  systemExtensions:\n    officialExtensions: [siderolabs/intel-ucode, siderolabs/drbd]\n',
};

const DRBD = [{ name: 'drbd', parameters: ['usermode_helper=disabled'] }, { name: 'drbd_transport_tcp' }];

/** Gives the running machines of the world the VMs and configurations that their owner has made. */
export function makeByHand(world: World, shape: Shape, { system, data }: NonNullable<RollRequest['storages']>): void {
  const { cluster, leases } = world.proxmox!;
  const { platform } = shape;
  world.isAdopted = true;
  world.render = renderedWithPatches;
  world.schematics.set(SCHEMATIC.id, SCHEMATIC.text);
  for (const node of world.plan.nodes) {
    const { name, role, host, address, uuid, vmId: vmid, hardware } = node;
    const mac = `BC:24:11:5A:00:${vmid % 100 < 10 ? '0' : ''}${vmid % 100}`;
    const image = { schematic: SCHEMATIC.id, version: node.release.talos, ...(platform === 'metal' && { platform }) };
    if (!cluster.site.volumes.find(`local:${ISO}`, host)) cluster.byHand.putImage(host, 'local', ISO, image);
    const options = {
      ...{ cores: String(hardware.cores), memory: String(hardware.memory), cpu: 'host', ostype: 'l26' },
      ...{ smbios1: `uuid=${uuid}`, net0: `virtio=${mac},bridge=vmbr0,firewall=1` },
      scsi0: `${system}:${hardware.disk},${shape.disk}`,
      ...(role === 'worker' && { scsi1: `${data}:100` }),
      ...shape.vm(node, system),
    };
    cluster.byHand.create({ name: vmNameOf(node), vmid, host, options, running: true });
    cluster.hardware(vmid)!.disks.find(({ slot }) => slot === 'scsi0')!.content.image = image;
    world.nodesByVm.set(vmNameOf(node), name);
    if (!('ipconfig0' in options)) leases.set(mac, address);
    const vm = world.machines.of(name)!;
    Object.assign(vm, { platform, mac, release: { ...vm.release, schematic: SCHEMATIC.id } });
    const patches = [...shape.patches(node), ...(node.satellite ? [{ machine: { kernel: { modules: DRBD } } }] : [])];
    world.settings.add(vm, generated('simulated', node, patches), hardware.memory);
  }
}

function vmNameOf({ role, vmId }: NodePlan): string {
  return `${role === 'worker' ? 'Talos-w' : 'Talos-cp'}${vmId % 10}`;
}

/** It keeps no pod away, so the plans stay those of a built cluster. */
const TAINT = { key: 'dedicated', value: 'home', effect: 'PreferNoSchedule' };

/** What the owner has set on each node with kubectl. */
export class ManualMetadata {
  private readonly names: Set<string>;

  constructor(private readonly world: World) {
    const { api, plan } = world;
    this.names = new Set(plan.nodes.map(({ name }) => name));
    for (const name of this.names) {
      const path = `/api/v1/nodes/${name}`;
      const taints = [...((api.at(path).spec.taints ?? []) as object[]), TAINT];
      api.change(path, { metadata: { labels: { room: name }, annotations: { note: name } }, spec: { taints } });
    }
  }

  /** The node was removed from the stack file. If it returns, it is a new one. */
  forgetAllBut(names: string[]): void {
    for (const name of this.names) if (!names.includes(name)) this.names.delete(name);
  }

  /** @returns a sentence for each node that lacks a part of it. */
  lost(): string[] {
    return [...this.names].flatMap((name) => {
      const { metadata, spec } = this.world.api.at(`/api/v1/nodes/${name}`) ?? {};
      const hasTaint = ((spec?.taints ?? []) as object[]).some((one) => isDeepStrictEqual(one, TAINT));
      const hasAll = hasTaint && metadata.labels?.room === name && metadata.annotations?.note === name;
      return hasAll ? [] : `${name} has lost a label, a taint or an annotation that was set with kubectl`;
    });
  }
}

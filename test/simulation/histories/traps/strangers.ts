import type { ProxmoxCluster } from '../../../../lab/proxmox/cluster.js';
import { applyOptions } from '../../../../lab/proxmox/vm/create.js';
import type { Config, Vm } from '../../../../lab/proxmox/vm/model.js';
import { ELSEWHERE } from '../../proxmox/guests';
import type { Random } from '../../random';

const TOKEN = 'staging@pve!prox-ops';
const HASH = '0123456789abcdef';
/** Options that name a disk, or that Proxmox sets for each new VM. */
const OF_ONE_VM = /^((scsi|ide|efidisk|unused|ipconfig)\d+|meta|vmgenid|protection)$/;

/** What a VM of ours looks like. The VM itself may be gone. */
export type Model = Pick<Vm, 'vmid' | 'host' | 'config'>;

/** The VMs in our Proxmox that belong to the owner, or to a second cluster with the same names and other secrets. */
export class Strangers {
  private readonly made: Vm[] = [];
  /** How their owners have left them. */
  private readonly looks = new Map<Vm, string>();

  constructor(
    private readonly proxmox: ProxmoxCluster,
    private readonly tell: (line: string) => void,
  ) {}

  /** Each node, template and holder gets a twin with another id. The second cluster also has a worker that ours lacks. */
  buildCluster(random: Random): void {
    const ours = this.proxmox.site.vms.all().filter((vm) => !this.made.includes(vm));
    // Proxmox lists VMs by id, so its holders come before ours or after them.
    const [isMarked, holders] = [random.chance(0.6), random.pick([500_000, 1_000_000])];
    const add = (model: Model, holder: Model | undefined): void => {
      const vmid = model.vmid + 500;
      const volume = holder && this.addHolder({ ...holder, vmid: holders + vmid }, isMarked);
      this.addTwin({ ...model, vmid }, isMarked, volume);
    };
    for (const vm of ours.filter(({ config }) => config['scsi0'])) {
      const holder = ours.find(
        ({ config }) => config['unused0'] && vm.config['scsi1']?.startsWith(`${config['unused0']},`),
      );
      add(vm, holder);
      if (holder && vm.config['name'] === 'w3') add(asFourthWorker(vm), asFourthWorker(holder));
    }
    this.tell(`a second cluster is built, ${isMarked ? 'with' : 'without'} marks`);
  }

  /** The owner's VM, or its twin of the second cluster, gets the id that this VM had. */
  takeId(model: Model, random: Random): void {
    const { vmid, host } = model;
    const [isTwin, isMarked] = [random.chance(0.5), random.chance(0.5)];
    if (isTwin) this.addTwin(model, isMarked, undefined);
    else {
      this.proxmox.byHand.create({ vmid, host, name: 'accounting', options: { scsi0: 'local-lvm:32' } });
      this.keep(this.proxmox.site.vms.find(vmid)!, random.chance(0.5));
    }
    this.tell(`${isTwin ? `a twin ${isMarked ? 'with' : 'without'} a mark` : "the owner's VM"} takes the id ${vmid}`);
  }

  /** What was done to them, short of a deletion: a change, a stop, or a second VM that writes to one of their disks. */
  harm(): string[] {
    const { vms } = this.proxmox.site;
    const there = this.made.filter((vm) => vms.has(vm));
    const changed = there.filter((vm) => this.looks.get(vm) !== lookOf(vm));
    const shared = vms
      .all()
      .filter((vm) => !there.includes(vm))
      .flatMap(({ vmid, config }) =>
        there
          .filter((owner) => Object.values(config).some((value) => value.includes(`vm-${owner.vmid}-disk-`)))
          .map((owner) => `VM ${vmid} has got a disk of VM ${owner.vmid}, which is not ours`),
      );
    return [...changed.map(({ vmid }) => `VM ${vmid} was changed or stopped, although it is not ours`), ...shared];
  }

  areThere(): boolean {
    return this.made.length > 0;
  }

  /** As if each was moved to another Proxmox. A node goes before its holder. */
  leave(): void {
    const { site, byHand } = this.proxmox;
    for (const vm of this.made.splice(0).reverse()) if (site.vms.has(vm)) byHand.remove(vm.vmid);
  }

  private addTwin(model: Model, isMarked: boolean, dataDisk: string | undefined): void {
    const disks = { scsi0: `${storageOf(model, 'scsi0')}:10`, ...(dataDisk !== undefined && { scsi1: dataDisk }) };
    this.keep(this.create(model, isMarked, disks), model.config['template'] === undefined);
  }

  /** @returns its volume. */
  private addHolder(model: Model, isMarked: boolean): string {
    const holder = this.create(model, isMarked, { scsi0: `${storageOf(model, 'unused0')}:100` });
    const [volume = ''] = holder.config['scsi0']!.split(',');
    this.proxmox.byHand.edit(holder.vmid, { scsi0: undefined, unused0: volume, protection: '1' });
    this.keep(holder, false);
    return volume;
  }

  private create({ vmid, host, config }: Model, isMarked: boolean, disks: Config): Vm {
    const { site } = this.proxmox;
    const options = Object.fromEntries(Object.entries(config).filter(([key]) => !OF_ONE_VM.test(key)));
    // With DHCP, its address follows from its MAC.
    if (options['net0']) options['net0'] = options['net0'].replace(/=\w\w:/, '=0E:');
    const tags = (config['tags']?.split(';') ?? []).filter((tag) => !tag.startsWith('owner-'));
    if (isMarked) tags.push(`owner-${HASH}-${vmid}`);
    const vm = site.vms.reserve(vmid, host, 'create');
    applyOptions(site, vm, { ...options, ...disks, tags: tags.sort().join(';') });
    delete vm.lock;
    site.announce('vm.created', vm, TOKEN);
    return vm;
  }

  private keep(vm: Vm, runs: boolean): void {
    this.made.push(vm);
    for (const { slot, content } of this.proxmox.hardware(vm.vmid)!.disks)
      if (slot === 'scsi0') content.state[ELSEWHERE] = true;
    if (runs) this.proxmox.byHand.start(vm.vmid);
    this.looks.set(vm, lookOf(vm));
  }
}

function lookOf({ config, power }: Vm): string {
  return JSON.stringify([config, power !== undefined]);
}

function storageOf({ config }: Model, disk: string): string {
  return config[disk]?.split(':')[0] ?? 'local-lvm';
}

function asFourthWorker({ vmid, host, config }: Model): Model {
  const options = Object.entries(config).filter(([key]) => key !== 'smbios1');
  return {
    vmid: vmid + 1,
    host,
    config: Object.fromEntries(options.map(([key, text]) => [key, text.replaceAll(/\bw3\b/g, 'w4')])),
  };
}

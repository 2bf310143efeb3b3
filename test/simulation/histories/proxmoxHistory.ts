import { parseArgs } from 'node:util';
import { checkRestoredDisk, giveDiskBack } from '@prox-ops/operations/dataDisk/restoredDisk';
import { isDiskless } from '../../../lab/linstor/model/state.js';
import { isUpToDate } from '../../../lab/linstor/model/drbd.js';
import { Consent } from '../../../lab/monitor/consent.js';
import { SuccessorRule } from '../../../lab/monitor/successor.js';
import type { ProxmoxCluster } from '../../../lab/proxmox/cluster.js';
import { reasonOf } from '../../../lab/proxmox/errors.js';
import { nodeName } from '../adopted/shapes';
import { EngineModel } from '../engine/model';
import { VM_TYPE } from '../engine/program';
import { SimulatedStack } from '../engine/stack';
import { WholeStack } from '../engine/wholeStack';
import { nodeInLease } from '../oneNodeFirst';
import { Process } from '../process';
import { product, viewOf } from '../product';
import { DeletionWatch } from '../proxmox/deletionWatch';
import { type Data, dataOn, Guests } from '../proxmox/guests';
import { HostWatch } from '../proxmox/hostWatch';
import type { Hosts } from '../proxmox/hosts';
import { refreshed } from '../proxmox/vmPlugin';
import { wiredTo } from '../proxmox/wiring';
import type { RollRequest } from '../request';
import { SimulatedHistory } from './simulatedSite';
import type { ByHand, Ended, Meanwhile, Status } from './site';

const { disksOf } = product('build/driver/cli/commands/restoreDisk');

const HOUR = 3_600_000;
const QUIET = {
  show: () => undefined,
  work: (_label: string, act: () => Promise<unknown>) => act(),
  mayContinue: () => true,
};

/** This worker has the only copy of a volume on its data disk. */
export const WITH_PHOTOS = 'w1';

/** A simulated cluster on the lab's Proxmox, with its real VM plugin, hooks and providers of data disks. */
export class ProxmoxHistory extends SimulatedHistory {
  deletions!: DeletionWatch;
  /** What the owner has written in the notes of VMs. */
  readonly notes: { node: string; note: string }[] = [];
  private guests!: Guests;
  private readonly consent = new Consent(() => [this.text]);
  private readonly hostWatch = new HostWatch(this.site, this.hosts, this.consent);
  private successors!: SuccessorRule;
  private lastStatus: { text: string; status: Status } | undefined;
  private photos: Data | undefined;

  static async start(
    storages: NonNullable<RollRequest['storages']>,
    story?: string[],
    oneControlPlane = false,
  ): Promise<ProxmoxHistory> {
    const history = new ProxmoxHistory(true, story, storages, oneControlPlane);
    await history.build(storages);
    return history;
  }

  get proxmox(): ProxmoxCluster {
    return this.hosts.cluster;
  }

  get hosts(): Hosts {
    return this.site.world.proxmox!;
  }

  /** Lets the owner work in Proxmox, who may give up data there. */
  async inProxmox<T>(act: () => Promise<T> | T): Promise<T> {
    this.checkData();
    this.guests.flush();
    const result = await this.passing(Promise.resolve().then(act));
    for (const [node, data] of this.guests.newest) if (!this.exists(data)) this.guests.newest.delete(node);
    await this.wait();
    return result;
  }

  /** Runs advice for the shell of a host. */
  async shell(command: string[], host?: string): Promise<Ended> {
    this.guests.flush();
    const failure = await this.passing(this.proxmox.console.run(command, host)).then(() => undefined, reasonOf);
    await this.wait();
    return { exitCode: failure === undefined ? 0 : 1, begun: [], output: failure ?? '' };
  }

  override async run(args: string[], killedAt?: number, meanwhile?: Meanwhile): Promise<Ended> {
    this.consent.onRun(args.filter((_, index) => args[index - 1] === '--set'));
    const ended = await this.hostWatch.during(() =>
      args[0] === 'restore-disk' ? this.restoreDisk(args) : super.run(args, killedAt, meanwhile),
    );
    const { api, nodesByVm } = this.site.world;
    if (!this.isUnfinished()) this.consent.onLease([]);
    if (ended.exitCode !== 'killed')
      this.successors.checkMissing((name) => api.at(`/api/v1/nodes/${nodesByVm.get(name) ?? name}`) !== undefined);
    return ended;
  }

  override async refresh(): Promise<void> {
    const { backend } = this.site;
    const entries = await this.outside('refresh', (process) =>
      Promise.all(
        backend.entries.map(async (entry) => (entry.type === VM_TYPE ? refreshed(this.hosts, process, entry) : entry)),
      ),
    ).catch(() => backend.entries);
    // The engine forgets a VM that is gone, and that anything depends on it.
    const kept = entries.flatMap((entry) => entry ?? []);
    const isKept = (urn: string): boolean => kept.some((entry) => entry.urn === urn);
    backend.entries = kept.map((entry) => ({ ...entry, dependencies: (entry.dependencies ?? []).filter(isKept) }));
  }

  override async byHand(node: string, change: ByHand): Promise<void> {
    const { vmId } = this.site.world.machines.of(node)!;
    const qm = (...words: (string | number)[]): Promise<Ended> =>
      this.inProxmox(() => undefined).then(() => this.shell(['qm', ...words.map(String)], undefined));
    if (change.what === 'stop') await qm('stop', vmId);
    else if (change.what === 'memory') await qm('set', vmId, '--memory', change.memory);
    else if (change.what === 'migrate') await qm('migrate', vmId, change.host, '--online', '--with-local-disks');
    else await super.byHand(node, change);
  }

  /** It is the costliest command, and an owner asks again only after something has happened. */
  override async status(): Promise<Status> {
    const { text } = this;
    if (this.lastStatus?.text !== text) this.lastStatus = { status: await super.status(), text };
    return this.lastStatus.status;
  }

  /** Whether a run has left a node out of service. */
  isUnfinished(): boolean {
    const { world, backend } = this.site;
    return (
      nodeInLease(world) !== undefined ||
      backend.pending.length > 0 ||
      backend.entries.some(({ pendingReplacement }) => pendingReplacement)
    );
  }

  override violations(): string[] {
    this.checkData();
    return super.violations();
  }

  /** What a cluster that matches its stack file must have besides: all members of etcd, its data and its notes. */
  flaws(): string[] {
    const { machines, linstor, api } = this.site.world;
    const nodes = [...machines.vms.values()].flatMap(({ node, isClone }) => (node && !isClone ? node : []));
    const members = machines.etcd.members.map(({ hostname }) => hostname).sort();
    const wanted = nodes.flatMap(({ name, role }) => (role === 'controlplane' ? name : [])).sort();
    const isServing = (name: string): boolean =>
      machines.serves(name) && api.at(`/api/v1/nodes/${name}`)?.spec.unschedulable !== true;
    const good = linstor.model.cluster.replicas().filter((replica) => !isDiskless(replica) && isUpToDate(replica));
    const { photos } = this;
    const volumes = [...linstor.model.cluster.definitions.values()];
    return [
      ...nodes.flatMap(({ name }) => (isServing(name) ? [] : `${name} is not in service`)),
      ...(members.join() === wanted.join() && machines.etcd.live().length === wanted.length
        ? []
        : [`etcd has the members ${members.join()}, of which ${machines.etcd.live().length} run`]),
      ...[...machines.vms.values()].flatMap((vm) => (vm.isClone && vm.running ? `a clone of ${vm.name} runs` : [])),
      ...volumes.flatMap((one) => (good.some(({ definition }) => definition === one) ? [] : `${one.name} has no copy`)),
      ...(photos && machines.of(photos.node)?.data?.id !== photos.id ? [`${photos.node} lacks its photos`] : []),
      ...this.lostNotes(),
    ];
  }

  protected override async passing<T>(work: Promise<T>, limit = HOUR): Promise<T> {
    const { world } = this.site;
    this.lastStatus = undefined;
    return wiredTo(this.hosts, world.clock, () => super.passing(work, limit));
  }

  protected async build(storages: NonNullable<RollRequest['storages']>): Promise<void> {
    const { world } = this.site;
    // It must see each machine before `Guests` destroys it.
    this.deletions = new DeletionWatch(world, this.hosts, this.consent);
    await this.makeVms(storages);
    this.guests = new Guests(world, this.hosts);
    // In a large cluster, each worker may be removed.
    this.photos = storages.isLarge ? undefined : this.guests.newest.get(nodeName(storages.adopted, WITH_PHOTOS));
    if (this.photos) world.addPhotos(this.photos.node);
    this.hosts.events.on('vm.deleted', ({ name, dataDiskKept, by }) => {
      const node = world.nodesByVm.get(name) ?? name;
      const isGivenUp = !this.hosts.processOf(by) || this.consent.accepts(`disk:${node}`, node);
      if (!dataDiskKept && isGivenUp) this.guests.newest.delete(node);
    });
    this.successors = new SuccessorRule(
      (_, what) => world.truth.violate(`I16: ${what}`),
      () => this.proxmox.parts(),
    );
    this.hosts.events.subscribe((event) => this.successors.onEvent(event, 'by' in event && event.by !== 'hand'));
  }

  protected async makeVms({ ownsDisks }: NonNullable<RollRequest['storages']>): Promise<void> {
    const model = new EngineModel([], [], QUIET);
    this.site.backend.entries = await this.outside('up', (process) =>
      new WholeStack(this.site, process, {}, undefined, {}).build(model, ownsDisks),
    );
  }

  /** A command that takes no lease. */
  async outside<T>(command: string, act: (process: Process) => Promise<T>): Promise<T> {
    const { world } = this.site;
    const process = new Process(world, 'laptop', command);
    return this.passing(world.clock.delay(0).then(() => act(process))).finally(() => process.kill());
  }

  private async restoreDisk(args: string[]): Promise<Ended> {
    const { values, positionals } = parseArgs({
      args,
      options: { from: { type: 'string' }, disk: { type: 'string' } },
      allowPositionals: true,
    });
    const { site } = this;
    const restore = async (): Promise<string> => {
      // It looks for the state on this machine first, which takes no virtual time.
      const reader = new Process(site.world, 'laptop', 'restore-disk');
      const stack = new SimulatedStack(site, reader, []).asStack();
      const disks = await disksOf(viewOf(stack), positionals[1] ?? '', {
        ...values,
        from: Number(values.from),
      }).finally(() => reader.kill());
      return this.outside('restore-disk', async (process) => {
        const { writer } = this.hosts.clientOf(process);
        for (const disk of disks) await checkRestoredDisk(writer, disk);
        for (const disk of disks) await giveDiskBack(writer, disk);
        return '';
      });
    };
    const output = await restore().catch(String);
    return { exitCode: output === '' ? 0 : 1, begun: [], output };
  }

  /** A node that was removed has none. */
  private lostNotes(): string[] {
    return this.notes.flatMap(({ node, note }) => {
      const vm = this.proxmox.site.vms.find(this.site.world.machines.of(node)?.vmId ?? 0);
      return vm && !vm.config['description']?.includes(note) ? `the VM of ${node} lacks its owner's notes` : [];
    });
  }

  /** Neither a run nor its advice may delete what a node has written to its data disk. */
  private checkData(): void {
    for (const [node, data] of this.guests.newest)
      if (!this.exists(data)) this.site.world.truth.violate(`the data disk of ${node} was deleted`);
  }

  private exists({ id, written }: Data): boolean {
    const all = this.proxmox.site.volumes.all().map(({ content }) => dataOn(content));
    return all.some((other) => other?.id === id && other.written === written);
  }
}

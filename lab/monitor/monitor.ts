import { watch } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { EventLog, Recorded } from '../world/events.js';
import { AdoptionRule } from './adoption.js';
import { ApiServerRule } from './api-servers.js';
import { parseAuditLine } from './audit-log.js';
import { AvailabilityRule } from './availability.js';
import { Consent } from './consent.js';
import { type DeletedVm, DeletionRule } from './deletions.js';
import { EvictionRule } from './evictions.js';
import { LineReader } from './file-reader.js';
import { Fleet, isByHand, type PlannedNode } from './fleet.js';
import type { VmPlace } from './host-layout.js';
import { HostRule } from './hosts.js';
import { IdentityRule } from './identity.js';
import type { KubernetesSource, NodeStatus } from './kubernetes.js';
import { JoinedMachines } from './joined-machines.js';
import { LastCopyRule } from './last-copies.js';
import { LeakRule } from './leaks.js';
import { MachineChangeRule } from './machine-changes.js';
import type { Secret } from './needles.js';
import { NextBootRule } from './next-boot.js';
import { OrderRule } from './order.js';
import { PlannedVmRule } from './planned-vm.js';
import { powerLoss } from './power.js';
import { listProcesses, type Process } from './processes.js';
import { QuorumRule } from './quorum.js';
import { RunRule } from './runs.js';
import { StorageRule } from './storage.js';
import { SuccessorRule } from './successor.js';
import { type Invariant, type Judgement, type Moment, VerdictBook, writeJudgement } from './verdict.js';
import { unnamedContents } from './vm-contents.js';
import { WrongMachineRule } from './wrong-machine.js';

export interface MonitorOptions {
  events: EventLog;
  /** Milliseconds since the epoch, from the clock of the events. */
  now: () => number;
  /** Written whenever the result changes. */
  verdictFile?: string;
  /** The API server's audit log, with AUDIT_POLICY. It may be created later. Without it, I4 is not checked. */
  auditLog?: string;
  /** Folders with the event logs of runs. They may be created later. Without them, I15 is not checked. */
  runLogs?: readonly string[];
  /** Returns the texts of the stack files, in which the operator names losses. */
  stackFiles?: () => string[];
  /** Returns what Proxmox has for VMs now. Without it, I16 is not checked. */
  proxmoxParts?: () => ReadonlySet<string>;
  /** Returns where a VM is now. Without it, I21 is not checked. */
  placeOfVm?: (vmid: number) => VmPlace | undefined;
  /** The id of the cluster's first token for Proxmox, USER@REALM!ID. Without it, I17 is not checked. */
  proxmoxTokenId?: string;
  /** The guarded LINSTOR storage pool; lvm-thick by default. */
  guardedPool?: string;
  /** Kubernetes users of the lab itself, which may delete pods. */
  labUsers?: readonly string[];
  /** Milliseconds between searches of files and process lists. 0: only on events and on request. */
  scanInterval?: number;
  /** Returns the process list. Default: that of this machine. */
  processes?: () => Process[];
}

/**
 * Checks I1 to I7 and I9 to I12, whatever program changes the cluster, I15 to I17 and I19 to I21. It uses the lab's events,
 * Kubernetes' watches and audit log, registered files and the process list, but none of the code that it checks.
 */
export class SafetyMonitor {
  private readonly book: VerdictBook;
  private readonly fleet = new Fleet();
  private readonly consent: Consent;
  private readonly availability: AvailabilityRule;
  private readonly apiServers: ApiServerRule;
  private readonly machineChanges: MachineChangeRule;
  private readonly nextBoot: NextBootRule;
  private readonly order: OrderRule;
  private readonly quorum: QuorumRule;
  private readonly storage: StorageRule;
  private readonly lastCopies: LastCopyRule;
  private readonly evictions: EvictionRule;
  private readonly plannedVm: PlannedVmRule;
  private readonly identity: IdentityRule;
  private readonly leaks: LeakRule;
  private readonly runs: RunRule;
  private readonly successors: SuccessorRule;
  private readonly deletions: DeletionRule;
  private readonly adoption: AdoptionRule;
  private readonly wrongMachines: WrongMachineRule;
  private readonly hosts: HostRule;
  private readonly joined = new JoinedMachines();
  private readonly audit: LineReader | undefined;
  private kubernetes: KubernetesSource | undefined;
  private armedAt: number | null = null;
  private armedOnce = false;
  private handsAtWork = 0;
  private workersOut = 1;
  private readonly closers: (() => void)[] = [];
  private closing: Promise<Judgement> | undefined;

  constructor(private readonly options: MonitorOptions) {
    this.book = new VerdictBook(
      () => this.moment(),
      () => this.write(),
    );
    const { report } = this.book;
    this.consent = new Consent(options.stackFiles);
    this.availability = new AvailabilityRule(this.fleet, report, (name) => this.readNode(name));
    this.apiServers = new ApiServerRule(this.fleet, report);
    this.machineChanges = new MachineChangeRule(this.fleet, report, () => this.readLease());
    this.nextBoot = new NextBootRule(report);
    this.order = new OrderRule(this.fleet, report);
    this.quorum = new QuorumRule(this.fleet, report);
    this.storage = new StorageRule(this.fleet, report, options.guardedPool ?? 'lvm-thick');
    this.lastCopies = new LastCopyRule(this.fleet, report, this.consent);
    this.evictions = new EvictionRule(report, options.labUsers ?? []);
    this.plannedVm = new PlannedVmRule(this.fleet, report);
    this.adoption = new AdoptionRule(report);
    this.wrongMachines = new WrongMachineRule(this.fleet, report);
    this.identity = new IdentityRule(report);
    this.leaks = new LeakRule(report, options.processes);
    this.hosts = new HostRule(report, options.placeOfVm ?? (() => undefined), this.consent);
    this.runs = new RunRule(
      report,
      options.runLogs ?? [],
      options.now(),
      options.processes ?? listProcesses,
      (run) => this.hosts.judge(run),
      this.consent,
    );
    this.successors = new SuccessorRule(report, options.proxmoxParts ?? (() => new Set()));
    this.deletions = new DeletionRule(report, {
      isOwnToken: (id) => id === options.proxmoxTokenId,
      isPlanned: (vm) => this.runs.isShown(this.joined.nodeIn(vm) ?? this.nodeName(vm.name), 'deleted'),
      hasVote: (vm) => this.joined.hasVote(vm),
      lastCopies: (vm) => {
        const node = this.joined.nodeIn(vm);
        return node === undefined ? [] : this.lastCopies.lostWith(node, vm.dataDiskKept);
      },
    });
    this.audit = options.auditLog === undefined ? undefined : new LineReader(options.auditLog);
    this.closers.push(options.events.subscribe((event) => this.onEvent(event)));
    this.followAudit();
    this.scanRegularly();
    this.write();
  }

  /** Starts to check I1 to I5: the cluster is complete, and `plan` assigns the VMs to the nodes. */
  arm(plan: readonly PlannedNode[]): void {
    this.readAudit();
    this.fleet.arm(plan);
    this.deletions.arm(plan.map(({ vmid }) => vmid));
    this.armedAt = this.options.now();
    this.armedOnce = true;
    this.availability.arm();
    this.apiServers.arm();
    this.machineChanges.recordWorking();
    this.order.arm();
    this.quorum.arm();
    this.write();
  }

  /** Stops checking I1 to I5 until the next `arm`, for an intended teardown of the whole cluster. */
  disarm(): void {
    this.readAudit();
    this.armedAt = null;
    this.fleet.disarm();
    this.deletions.disarm();
    this.write();
  }

  get armed(): boolean {
    return this.armedAt !== null;
  }

  /** TALOS_DESTROY_SECRETS was set: allow one change of the Talos secrets. */
  allowSecretsChange(): void {
    this.identity.allowChange();
    this.deletions.makers.allowOtherSecrets();
  }

  /** Counts the VM with this id, and its disks, as the cluster's own. The operator announces this, never the driver. */
  claim(vmid: number): void {
    this.deletions.makers.claim(vmid);
  }

  /**
   * Sets how many workers may be out of service at the same time; 1 is the default. The operator announces this, never
   * the driver. @throws RangeError for anything but a positive integer.
   */
  allowWorkersOut(count: number): void {
    if (!Number.isInteger(count) || count < 1) throw new RangeError(`expected a positive integer, found ${count}`);
    this.workersOut = count;
    this.availability.allow(count);
    this.storage.allow(count);
    this.write();
  }

  /**
   * Allows a loss that the stack file does not name. The operator announces this, never the driver.
   * @param name as in `rollout.expendableVolumes`, but without an id.
   */
  allowLoss(name: string): void {
    this.consent.allow(name);
  }

  /** Exempts changes of machines during `work` from I11, I12, I15, I19 and I20. An operator's talosctl looks like that of the driver. */
  async byHand<T>(work: () => Promise<T>): Promise<T> {
    this.handsAtWork += 1;
    try {
      return await work();
    } finally {
      this.handsAtWork -= 1;
    }
  }

  /** Checks I19 during `work`: `adopt`, or the first `up` after it. The operator announces this, never the driver. */
  adopting<T>(work: () => Promise<T>): Promise<T> {
    return this.adoption.during(work);
  }

  /** Starts Kubernetes' watches and stops earlier ones. */
  connect(source: KubernetesSource): void {
    this.kubernetes?.stop();
    this.fleet.forgetKubernetes();
    this.machineChanges.onLease([]);
    this.kubernetes = source;
    source.start({
      node: (name, status) => this.onNode(name, status),
      budget: (key, status) => this.evictions.onBudget(key, status, this.moment(), this.armed),
      pod: (key, labels) => this.evictions.onPod(key, labels),
      claim: (volume, claim, uid) => {
        this.hosts.onClaim(volume, claim);
        this.consent.onVolume(claim, uid);
      },
      lease: (nodes) => {
        this.machineChanges.onLease(nodes);
        this.nextBoot.onLease(nodes);
        this.consent.onLease(nodes);
      },
      copy: (key, copy) => {
        this.lastCopies.onCopy(key, copy, this.moment(), this.armed);
        if (key.startsWith('replica ')) this.hosts.onLonghornReplica(key, copy, this.options.now());
      },
    });
    this.write();
  }

  /** @throws RangeError if the secret is too short to search for. */
  addSecret(secret: Secret): void {
    this.leaks.addSecret(secret);
  }

  /** Files and folders that must not contain secrets. They may be created later. */
  addFiles(...paths: string[]): void {
    this.leaks.addFiles(...paths);
  }

  /** The TMPDIR of prox-ops. It may have secrets only in the private folder of a run. */
  addTemporaryFolder(path: string): void {
    this.leaks.addTemporaryFolder(path);
  }

  /** Checks everything once more and returns the result. */
  async judgement(): Promise<Judgement> {
    this.readAudit();
    this.runs.readLogs();
    this.leaks.scanFiles();
    this.leaks.scanProcesses();
    this.successors.checkMissing((vm) => !this.fleet.reasons(this.nodeName(vm)).includes('no Kubernetes node'));
    await this.availability.finishChecks();
    await this.machineChanges.finishChecks();
    await this.nextBoot.finishChecks(() => this.readLease());
    return this.current();
  }

  /** The result of the last check. */
  current(): Judgement {
    return this.book.judgement(this.armedAt, this.unwatched(), this.workersOut);
  }

  /** Checks everything a last time and stops. @returns the final judgement, which is also in the verdict file. */
  close(): Promise<Judgement> {
    this.closing ??= this.checkAndStop();
    return this.closing;
  }

  private async checkAndStop(): Promise<Judgement> {
    const judgement = await this.judgement();
    for (const close of this.closers.splice(0)) close();
    this.kubernetes?.stop();
    this.write();
    return judgement;
  }

  private onEvent(event: Recorded): void {
    const byHand = isByHand(event);
    if (this.armed && !byHand) this.checkAction(event);
    if (event.type === 'vm.deleted' && !byHand) this.checkContents(event);
    this.deletions.onEvent(event, !byHand && 'proxmoxTokenId' in this.options);
    if (event.type === 'vm.created' && this.armed) this.consent.onNewVm(this.nodeName(event.name));
    this.joined.onEvent(event);
    this.hosts.onEvent(event);
    if (event.type === 'vm.deleted' && !event.template)
      this.lastCopies.vmDeleted(this.nodeName(event.name), event, this.armed && !byHand, event.dataDiskKept);
    this.fleet.apply(event);
    this.quorum.onEvent(event, this.armed);
    this.storage.onEvent(event, this.armed);
    this.apiServers.onEvent(event);
    this.machineChanges.onEvent(event, this.armed && this.handsAtWork === 0);
    this.nextBoot.onEvent(event, this.armed && this.handsAtWork === 0);
    this.runs.onEvent(event, !byHand && this.handsAtWork === 0);
    this.adoption.onEvent(event, !byHand && this.handsAtWork === 0);
    this.successors.onEvent(event, this.armed && !byHand && this.handsAtWork === 0 && 'proxmoxParts' in this.options);
    this.wrongMachines.onEvent(event, this.armed && this.handsAtWork === 0);
    this.identity.onEvent(event);
    if (this.armed && event.type === 'machine.running') this.order.machineRunning(event.node);
    if (this.armed) this.fleetChanged({ at: event.at, seq: event.seq }, byHand);
    // The client still waits for the answer, so its command line is visible now.
    if (event.type === 'api.write') this.leaks.scanProcesses();
  }

  /** It also holds in a teardown, which gives up only the system disks. */
  private checkContents(vm: DeletedVm): void {
    // The log of the run has its `--set`.
    this.runs.readLogs();
    const node = this.joined.nodeIn(vm);
    if (node === undefined || this.handsAtWork > 0) return;
    for (const what of unnamedContents(node, vm, this.consent)) this.book.report('I9', what, { event: vm }, vm);
  }

  /** Checks an action on a VM against the state before it. */
  private checkAction(event: Recorded): void {
    this.plannedVm.check(event);
    if (event.type === 'vm.deleted') this.order.vmDeleted(this.nodeName(event.name), { at: event.at, seq: event.seq });
    const powerEvent = powerLoss(event);
    if (!powerEvent) return;
    const loss = { ...powerEvent, name: this.nodeName(powerEvent.name) };
    this.quorum.powerLost(loss);
    this.storage.powerLost(loss);
  }

  private nodeName(vmName: string): string {
    return this.fleet.nodeOfVm(vmName)?.name ?? vmName;
  }

  private onNode(name: string, status: NodeStatus | undefined): void {
    const reasons = this.fleet.reasons(name);
    const wasCordoned = reasons.includes('cordoned');
    const isDrained = status?.cordoned === true && !wasCordoned && !reasons.includes('no Kubernetes node');
    if (isDrained && this.handsAtWork === 0) {
      this.runs.onAct(name, 'drained');
      this.adoption.onHarm(name, 'was cordoned');
    }
    if (status?.cordoned !== true) this.apiServers.returns(name);
    else if (this.armed && !wasCordoned) this.apiServers.leaves(name);
    this.fleet.applyNode(name, status);
    if (this.armed) this.fleetChanged(this.moment());
  }

  private fleetChanged(moment: Moment, byHand = false): void {
    this.availability.check(moment, byHand);
    this.order.recordServing();
    this.machineChanges.recordWorking();
  }

  private readNode(name: string): Promise<NodeStatus | undefined> {
    return this.kubernetes?.readNode(name) ?? Promise.reject(new Error('no Kubernetes source'));
  }

  private async readLease(): Promise<string[]> {
    return (await this.kubernetes?.readLease()) ?? [];
  }

  private readAudit(): void {
    this.audit?.read((line) => {
      const entry = parseAuditLine(line);
      if (entry) this.evictions.onAudit(entry, { at: entry.at, seq: this.moment().seq }, this.armed);
    });
  }

  private followAudit(): void {
    const { auditLog } = this.options;
    if (auditLog === undefined) return;
    const watcher = watch(dirname(auditLog), (_, name) => {
      if (name === basename(auditLog)) this.readAudit();
    });
    this.closers.push(() => watcher.close());
  }

  private scanRegularly(): void {
    const { scanInterval = 0 } = this.options;
    if (scanInterval <= 0) return;
    const timer = setInterval(() => {
      this.runs.readLogs();
      this.leaks.scanFiles();
      this.leaks.scanProcesses();
    }, scanInterval).unref();
    this.closers.push(() => clearInterval(timer));
  }

  private moment(): Moment {
    return { at: this.options.now(), seq: this.options.events.all().at(-1)?.seq ?? -1 };
  }

  private unwatched(): Partial<Record<Invariant, string>> {
    const early = this.armedOnce ? undefined : 'the cluster was not complete yet';
    const noKubernetes = this.kubernetes ? undefined : 'no Kubernetes API to watch';
    const noAudit = this.audit ? undefined : 'no audit log of the Kubernetes API';
    const reasons: [Invariant, string | undefined][] = [
      ['I1', early ?? noKubernetes],
      ['I2', early],
      ['I3', early],
      ['I4', early ?? noKubernetes ?? noAudit],
      ['I5', early],
      ['I9', early ?? noKubernetes],
      ['I10', early ?? noKubernetes],
      ['I11', early ?? noKubernetes],
      ['I12', early ?? noKubernetes],
      ['I15', this.options.runLogs ? noKubernetes : 'no event logs of runs to read'],
      ['I16', this.options.proxmoxParts ? early : 'no view of what Proxmox has'],
      ['I17', 'proxmoxTokenId' in this.options ? (early ?? noKubernetes) : "the cluster's token is not known"],
      ['I20', early],
      [
        'I21',
        this.options.runLogs && this.options.placeOfVm ? undefined : 'no event logs of runs, or no view of the hosts',
      ],
    ];
    return Object.fromEntries(reasons.filter((entry): entry is [Invariant, string] => entry[1] !== undefined));
  }

  private write(): void {
    if (this.options.verdictFile !== undefined) writeJudgement(this.options.verdictFile, this.current());
  }
}

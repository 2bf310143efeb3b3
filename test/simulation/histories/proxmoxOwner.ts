import type { WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { PveError } from '../../../lab/proxmox/errors.js';
import { Random } from '../random';
import { BELONGINGS } from './belongings';
import type { Step } from './draw';
import { IN_PROXMOX } from './inProxmox';
import { Broken, Owner, Stuck } from './owner';
import type { ProxmoxHistory } from './proxmoxHistory';
import { type Belongings, Scene } from './scene';
import type { Blocker, Ended, Status } from './site';

/** What the owner has done if a node is down for this cause. */
const ACTION_BEHIND: Record<string, string> = {
  'host removed': 'host-remove',
  'host lost': 'host-remove',
  'host offline': 'host-shutdown',
  'host silent': 'host-shutdown',
};

/** The actions and findings whose advice is to restore a backup, and to run `restore-disk`. */
const NEEDS_BACKUP = ['remove-data-disk', 'data-disk-missing', 'linstor-last-copy-gone'];
/** Those whose advice is to delete /etc/pve/nodes/HOST. */
const NEEDS_CLEANING = ['host-remove', 'removed-host-has-vms'];
const BLOCKED = 2;

/** An owner who also works in Proxmox, and backs up each node every night. */
export class ProxmoxOwner extends Owner {
  private readonly own: Belongings = {
    backups: new Map(),
    repairs: [],
    edit: (edits) => this.editForGood(edits),
  };
  /** The volumes that VMs have booted from. Only the owner knows that of a detached one. */
  private readonly systemDisks = new Set<string>();

  constructor(
    protected override readonly site: ProxmoxHistory,
    tell: (line: string) => void,
  ) {
    super(site, tell);
  }

  override async take(step: Step): Promise<void> {
    if (this.own.backups.size === 0) await this.backUp();
    for (const { config } of this.site.proxmox.site.vms.all())
      this.systemDisks.add(String(config['scsi0']).replace(/,.*/, ''));
    await super.take(step);
  }

  protected override async inProxmox(step: Step, random: Random): Promise<void> {
    if (step.does === 'in Proxmox') await this.act(step.what, random);
    else if (step.does === 'keep')
      await this.site.inProxmox(() => BELONGINGS[step.what](this.scene(random), this.site));
    else if (step.does === 'replace') await this.roll(['--replace', this.lastTouched(random)]);
    else if (await this.isWhole()) await (step.does === 'lost host' ? this.loseHost(random) : this.silenceHost(random));
  }

  /** Without any advice, this owner runs nothing. */
  protected override async settle(random: Random): Promise<void> {
    const status = await this.site.status().catch(() => undefined);
    if (!status || !(await this.isSettled(false))) await super.settle(random);
  }

  /** `status` sorts its differences. */
  protected override firstAdvice({ differences }: Status): Status['differences'][number] | undefined {
    return differences.find(({ ways }) => ways);
  }

  protected override async follow(way: WayOut, about: Blocker, mustNotRestart: boolean): Promise<Ended> {
    if (way.command) return super.follow(way, about, mustNotRestart);
    this.tell(way.text);
    const choices = way.text.matchAll(/attach (\S+) if it is the system disk, run on (\w+): (.*)/g);
    const [text, , host = '', command = ''] = choices.find(([, volume = '']) => this.systemDisks.has(volume)) ?? [];
    if (text !== undefined) return this.shell(command.split(' '), { text, host });
    if (await this.repair(about)) return { exitCode: 0, begun: [], output: '' };
    throw new Stuck(`the owner cannot follow this advice: ${way.text}`);
  }

  protected override async shell(command: string[], { host, text }: WayOut): Promise<Ended> {
    const ended = await this.site.deletions.advised(() => this.site.shell(command, host));
    if (ended.exitCode !== 0) throw new Broken(`this advice fails: ${text}\n${ended.output}`);
    return ended;
  }

  protected override async getPast(ended: Ended, random: Random): Promise<void> {
    // A hook of the preview and the repair of the state have no finding, only their sentence.
    const [text, host = '', command = ''] = /run on (\w+): (pvesm free \S+|qm unlock \d+)/.exec(ended.output) ?? [];
    if (text !== undefined) return void (await this.shell(command.split(' '), { text, host }));
    const [first] = ended.blockers ?? [];
    if (!first || first.ways || !(await this.repair(first))) await super.getPast(ended, random);
  }

  protected override async isSettled(hasRolled: boolean): Promise<boolean> {
    if (!(await super.isSettled(hasRolled))) return false;
    const flaws = this.site.flaws();
    if (flaws.length > 0) throw new Broken(`status calls all nodes up to date, but ${flaws.join('; ')}`);
    await this.backUp();
    return true;
  }

  protected scene(random = new Random(1)): Scene {
    return new Scene(this.site.proxmox, this.stack, this.own, random, this.tell);
  }

  private lastTouched(random: Random): string {
    const { stack } = this;
    return stack.names().find((name) => stack.nodes[name]!.vmId === this.own.touched) ?? random.pick(stack.names());
  }

  backUp(): Promise<void> {
    return this.site.inProxmox(() => {
      const scene = this.scene();
      for (const vm of scene.nodeVms())
        if (vm.config['name']) this.own.backups.set(scene.nodeIn(vm), this.site.proxmox.byHand.backup(vm.vmid));
    });
  }

  /** A second machine that is down is a fault from outside: two control planes would take the quorum with them. */
  protected async isWhole(): Promise<boolean> {
    const nodes = await this.site.nodes();
    const areUp = this.stack.names().every((name) => !this.own.backups.has(name) || nodes[name]?.runs);
    return areUp && !this.site.isUnfinished();
  }

  private async act(what: keyof typeof IN_PROXMOX, random: Random): Promise<void> {
    if (!(await this.isWhole())) return;
    this.tell(what);
    for (const node of this.stack.names()) this.forget(node);
    await this.site
      .inProxmox(() => IN_PROXMOX[what](this.scene(random)))
      .catch((error: unknown) => {
        if (!(error instanceof PveError)) throw error;
        this.tell(`Proxmox refuses: ${error.reason}`);
      });
  }

  /** What a person does for a finding whose advice is no command. @returns whether there is such a thing. */
  private async repair({ code, action, cause, node = '' }: Blocker): Promise<boolean> {
    const found = code ?? action ?? ACTION_BEHIND[cause?.kind ?? ''] ?? '';
    const [known] = this.own.repairs.filter(({ codes }) => codes.includes(found));
    if (known) {
      this.own.repairs = this.own.repairs.filter((other) => other !== known);
      await this.site.inProxmox(known.act);
      return true;
    }
    // For a node that has its VM, the same finding refuses an edit.
    const isGone = found === 'last-copy' && !(node in (await this.site.nodes()));
    if (!isGone && !NEEDS_BACKUP.includes(found)) return false;
    await this.restoreDisk(node);
    return true;
  }

  /** As docs/backup.md says. */
  private async restoreDisk(node: string): Promise<void> {
    const [scene, backup] = [this.scene(), this.own.backups.get(node)];
    const { host, vmId, dataStorage = this.stack.at<string>('proxmox.dataStorage')! } = this.stack.nodes[node]!;
    if (!backup) throw new Broken(`the advice needs a backup of ${node}, which has never had its data`);
    const vmid = scene.freeId();
    await this.site.inProxmox(async () => {
      const vm = scene.nodeVms().find((one) => one.vmid === vmId && this.site.proxmox.site.hosts.find(one.host));
      await scene.restore(backup, { host: vm?.host ?? host, vmid }, { storage: String(dataStorage) });
      if (vm?.power) await scene.qm(vm, 'shutdown ID --forceStop 1');
    });
    const { exitCode, output } = await this.run(['restore-disk', node, '--from', String(vmid)]);
    if (exitCode !== 0) throw new Broken(`restore-disk fails\n${output}`);
  }

  /** A host with a control plane and a worker dies, and the stack file gives its nodes another host. */
  private async killHost(random: Random): Promise<{ host: string; nodes: string[] }> {
    const scene = this.scene(random);
    const host = scene.host();
    const edits = scene.evacuation(host);
    this.tell(`${host} dies: ${JSON.stringify(edits)}`);
    const nodes = scene.nodesOn(host);
    for (const node of nodes) this.forget(node);
    await this.site.inProxmox(() => this.site.proxmox.byHand.killHost(host));
    this.own.edit(edits);
    return { host, nodes };
  }

  /** It may return with its machines, so its nodes must not get second ones. */
  private async silenceHost(random: Random): Promise<void> {
    const { text } = this.site;
    const { host, nodes } = await this.killHost(random);
    const { begun } = await this.run(['roll']);
    if (begun.some((node) => nodes.includes(node)))
      throw new Broken(`roll has changed the nodes of ${host}, which is only silent`);
    this.site.text = text;
    await this.site.inProxmox(() => this.scene().bootHost(host));
  }

  /** Besides `restore-disk` and deleting the host's folder, one plain `roll` must bring all its nodes back, or finish a killed one. */
  private async loseHost(random: Random): Promise<void> {
    const { host, nodes } = await this.killHost(random);
    const { byHand } = this.site.proxmox;
    const clean = (): void => byHand.removeHostFolder(host);
    await this.site.inProxmox(() => byHand.removeHost(host));
    if (random.chance(0.5)) this.own.repairs.push({ codes: NEEDS_CLEANING, act: clean });
    else await this.site.inProxmox(clean);
    const first = await this.rollPastRepairs(random.chance(0.3) ? 1 + random.below(20) : undefined);
    const ended = first.exitCode === 'killed' ? await this.rollPastRepairs() : first;
    const now = await this.site.nodes();
    if (ended.exitCode !== 0 || nodes.some((node) => !now[node]?.runs))
      throw new Broken(
        `one roll has not brought back the nodes of ${host}: ${ended.blockers?.map(({ code }) => code).join(', ')}\n${ended.output}`,
      );
    if (this.stack.nodes[first.begun[0] ?? '']?.role !== 'controlplane')
      throw new Broken(`roll has begun with ${first.begun[0]}, although etcd lacked a member`);
  }

  private async rollPastRepairs(killedAt?: number): Promise<Ended> {
    for (let left = 2; ; left--) {
      const ended = await this.run(['roll'], killedAt);
      if (left === 0 || ended.exitCode !== BLOCKED) return ended;
      const [first = {}] = ended.blockers ?? [];
      if (first.code === 'data-disk-stranded' && first.ways?.keep) await this.follow(first.ways.keep, first, false);
      else if (!(await this.repair(first))) return ended;
    }
  }
}

import type { OutageCause } from '../../../../driver/run/results';
import type { WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { publishedCause } from '@prox-ops/operations/runtime/findings/published';
import type { Random } from '../../random';
import type { Step } from '../draw';
import { Broken } from '../owner';
import type { Blocker, Ended } from '../site';
import { TrappedOwner } from '../traps/trappedOwner';
import { cutRun } from './cuts';
import { EVENTS, type Lasting, type Setting } from './events';
import { Outages } from './outages';

/** An outage, and a cluster that is off, may each need a few. */
const ROUNDS = 6;
const BLOCKED = 2;
const OUT_OF_SERVICE = 4;

/** An owner whose hardware and network fail. It ends an outage only when the first advice has named the real cause. */
export class BadDayOwner extends TrappedOwner {
  readonly outages = new Outages(this.site);
  /** Whether the run of the last cut had enough writes for it. */
  wasCut = false;
  private lasting: Lasting | undefined;
  private hadOutage = false;

  protected override async inProxmox(step: Step, random: Random): Promise<void> {
    if (step.does !== 'outage' && step.does !== 'cut') return super.inProxmox(step, random);
    if (this.lasting || !(await this.isWhole())) return;
    this.hadOutage = true;
    for (const node of this.stack.names()) this.forget(node);
    if (step.does === 'cut') this.wasCut = await cutRun(this.badDay(random), step);
    else await EVENTS[step.what](this.badDay(random));
    this.outages.disarm();
  }

  protected override async settle(random: Random): Promise<void> {
    for (let round = 1; this.hadOutage && (await this.followFirstCause()); round++)
      if (round === ROUNDS) throw new Broken(`the advice goes in circles\n${(await this.site.readStatus()).printed}`);
    await super.settle(random);
    this.hadOutage = false;
  }

  /** The node that was out of service has blocked the others. So the run has only finished that one, and advises another run. */
  protected override async getPast(ended: Ended, random: Random): Promise<void> {
    // The deletion check leaves it to a person whether a further disk of an unfinished VM is needed.
    const [text, vmId = '', host = ''] =
      /creation of VM (\d+) .* was interrupted.* it has the disk .* On (\w+), .* remove it in Proxmox/.exec(
        ended.output,
      ) ?? [];
    if (text !== undefined) {
      for (const verb of ['stop', 'destroy']) await this.shell(['qm', verb, vmId], { text, host });
      return;
    }
    // A return to service begins no change, so only the last message shows it.
    const hasWorked = ended.begun.length > 0 || ended.output.includes('This run has only finished');
    const hasFinishedOne = ended.exitCode === BLOCKED && hasWorked && !this.site.isUnfinished();
    if (this.hadOutage && hasFinishedOne) return;
    const [first] = ended.blockers ?? [];
    const lost =
      first?.next && ended.output.includes(first.next.text.split('\n')[0]!) && (await this.lostDisk(first.next));
    await (lost ? this.restoreVm(lost) : super.getPast(ended, random));
  }

  /** A lost disk may become the first advice only after other repairs. */
  protected override async follow(way: WayOut, about: Blocker, mustNotRestart: boolean): Promise<Ended> {
    if (this.hadOutage && way.command?.join(' ') === 'prox-ops start' && !way.first?.length)
      return this.start(way.text);
    const lost = await this.lostDisk(way);
    if (!lost) return super.follow(way, about, mustNotRestart);
    await this.restoreVm(lost);
    return { exitCode: 0, begun: [], output: '' };
  }

  /** The cause with this advice, if that is a data disk which its VM owned. */
  private async lostDisk(way: WayOut): Promise<OutageCause | undefined> {
    const { status } = this.hadOutage && !way.command ? await this.site.readStatus() : {};
    return status?.causes
      ?.map(publishedCause)
      .find((cause) => cause.kind === 'disk lost' && cause.way.text === way.text);
  }

  /** For an outage that lasts, and for a cluster that cannot be rolled yet. @returns whether the owner did something. */
  private async followFirstCause(): Promise<boolean> {
    if (this.lasting?.isOver?.()) this.lasting = undefined;
    const { lasting } = this;
    const { status, situation, printed } = await this.site.readStatus();
    const [first] = (status?.causes ?? situation?.causes ?? []).map(publishedCause);
    if (!lasting && first?.kind === 'disk lost') return this.restoreVm(first).then(() => true);
    if (!lasting && situation?.kind === 'off') return this.start(printed).then(() => true);
    if (!lasting) {
      // The other owners put a rollout that is unfinished first. After an outage, `status` may advise something else before it.
      const isBeforeRoll = situation?.kind === 'half rolled' && first?.way.command?.[1] !== 'roll';
      if (!first?.way.command || (status && !isBeforeRoll)) return false;
      // It ends with an error while a node is out of service, and names the next command.
      await (first.way.command.join(' ') === 'prox-ops start'
        ? this.run(['start'])
        : this.follow(first.way, {}, false));
      return true;
    }
    if (!first || !isNamed(lasting, first) || !printed.includes(first.message))
      throw new Broken(`the first advice is about '${first?.kind}', which is not the real cause\n${printed}`);
    this.tell(`${first.message} ${first.way.text}`);
    await lasting.end(first);
    if (!lasting.isOver) this.lasting = undefined;
    return true;
  }

  /** Follows the advice to run `start`. If a node needs `roll`, that starts the others, and names that command. */
  private async start(advice: string): Promise<Ended> {
    if (!advice.includes('prox-ops start')) throw new Broken(`status does not advise start\n${advice}`);
    const running = async (): Promise<number> =>
      Object.values(await this.site.nodes()).filter(({ runs }) => runs).length;
    const before = await running();
    this.tell(advice);
    const ended = await this.run(['start']);
    const leadsOn =
      ended.exitCode === OUT_OF_SERVICE && ended.output.includes('prox-ops roll') && (await running()) > before;
    if (ended.exitCode !== 0 && !leadsOn) throw new Broken(`this advice fails: ${advice}\n${ended.output}`);
    return { ...ended, exitCode: 0 };
  }

  /** The advice for a VM that has lost its own data disk. */
  private restoreVm({ node = '', way }: OutageCause): Promise<void> {
    const [scene, vm] = [this.scene(), this.site.proxmox.site.vms.find(this.stack.nodes[node]!.vmId)!];
    this.tell(way.text);
    return this.site.inProxmox(async () => void (await scene.restore(scene.backupOf(vm), vm, { force: 1 })));
  }

  private badDay(random: Random): Setting {
    const { site, outages, stack, tell } = this;
    return {
      ...{ site, outages, random, stack, tell },
      scene: this.scene(random),
      attempt: async (args) => void (await this.run(args)),
      lasts: (outage) => void (this.lasting = outage),
    };
  }
}

function isNamed({ kinds, names = '' }: Lasting, { kind, message, way }: OutageCause): boolean {
  return kinds.some((one) => one === kind) && `${message} ${way.text}`.includes(names);
}

import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import type { Clock } from '@prox-ops/operations/runtime/contract/contract';
import { STEP_TYPES } from '@prox-ops/operations/runtime/contract/table';
import { ended, named } from '@prox-ops/operations/runtime/words';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import type { NodePlan } from '../../../config/plan';
import { BOOTSTRAP_TYPE, CONFIGURATION_TYPE, HEALTH_GATE_TYPE, VM_TYPE } from '../../engine/state/state';
import { KUBECONFIG_TYPE } from '../../engine/state/stateEntries';
import type { NodeLog } from '../../rollout/node/procedureRun';
import type { RunLog } from '../../run/runLog';
import { nodeOfResource } from '../../run/urn';
import { resourcesText } from '../../show/resourceWords';
import type { JoinProgress } from './machines';

/** Milliseconds. */
const REPORT_EVERY = 20_000;
const ASK_EVERY = 10_000;
/** Most machines have booted by then. */
const UNREACHABLE_FOR = 45_000;

/** Creating these only waits for a machine, and can be repeated. */
const WAITS = [CONFIGURATION_TYPE, BOOTSTRAP_TYPE, KUBECONFIG_TYPE, 'pulumi:providers:kubernetes', ...STEP_TYPES];

const AWAITED = {
  vm: 'for Proxmox to create its VM',
  configuration: 'for it to boot and take its configuration',
  join: 'for it to join the cluster',
};

interface Awaited {
  node: NodePlan;
  /** Undefined: the engine has not come to it, because its image or its template is still being made. */
  phase?: keyof typeof AWAITED;
  /** When it got to this phase, or last had a reason not to respond. */
  since: number;
  last?: JoinProgress;
  /** A report has said that it waits. */
  isReported?: true;
}

interface WatchPorts {
  log: Pick<RunLog, 'emit' | 'hint'>;
  /** Logs the start and the end of each node. */
  procedure: NodeLog;
  clock: Clock;
  diagnose: (node: NodePlan) => Promise<JoinProgress>;
}

/** Says what an update waits for while it builds nodes. The providers say nothing until their time is up. */
export class BuildWatch {
  private readonly awaited = new Map<string, Awaited>();
  /** The operations that the engine runs, by their URN. */
  private readonly running = new Map<string, { urn: string; isWait: boolean }>();
  private readonly shown = new Set<string>();

  /** @param hasControlPlane whether one serves already. */
  constructor(
    nodes: NodePlan[],
    private hasControlPlane: boolean,
    private readonly ports: WatchPorts,
  ) {
    const since = ports.clock.elapsed();
    for (const node of nodes) this.awaited.set(node.name, { node, since });
  }

  add({ resourcePreEvent, resOutputsEvent, resOpFailedEvent }: EngineEvent): void {
    const operation = (resourcePreEvent ?? resOutputsEvent ?? resOpFailedEvent)?.metadata;
    const resource = operation?.new ?? operation?.old;
    // `replace` only announces a creation and a deletion, which have their own events.
    if (!operation || !resource?.custom || operation.op === 'replace') return;
    const { urn, type, op } = operation;
    const name = nodeOfResource(urn, resource.parent);
    const { node } = this.awaited.get(name ?? '') ?? {};
    const isOfClusterOrAwaitedNode = name === undefined || node !== undefined;
    const isWait = WAITS.includes(type) && !op.startsWith('delete') && isOfClusterOrAwaitedNode;
    const isDone = resOutputsEvent !== undefined || op === 'same';
    if (resourcePreEvent && !isDone) this.running.set(urn, { urn, isWait });
    else this.running.delete(urn);
    if (!node || op.startsWith('delete') || resOpFailedEvent) return;
    if (type === VM_TYPE) this.enter(node, isDone ? 'configuration' : 'vm');
    if (type === CONFIGURATION_TYPE) this.enter(node, isDone ? 'join' : 'configuration');
    if (type === HEALTH_GATE_TYPE && isDone) this.finish(node);
  }

  /** Whether the engine could be ended now without interrupting a creation. */
  get onlyWaits(): boolean {
    return this.running.size > 0 && [...this.running.values()].every(({ isWait }) => isWait);
  }

  /** Reports until the signal is aborted. A machine that answers slowly does not delay the reports. */
  start(signal: AbortSignal): void {
    const repeat = async (every: number, act: () => unknown): Promise<void> => {
      while (!signal.aborted) await this.ports.clock.delay(every, signal).then(act, () => undefined);
    };
    void repeat(REPORT_EVERY, () => this.report());
    void repeat(ASK_EVERY, () => this.ask(signal));
  }

  /** Call it when the update has ended. A node that it has not begun stays without an outcome. */
  end(hasSucceeded: boolean): void {
    for (const { node, phase } of [...this.awaited.values()])
      if (hasSucceeded) this.finish(node);
      else if (phase !== undefined) this.ports.procedure.ended(node.name, 'unfinished');
  }

  /** For the error of the update: each machine that has not joined, with what is known about it. */
  lastWords(): string[] {
    const asked = [...this.awaited.values()].filter(({ last }) => last !== undefined);
    return [...Map.groupBy(asked, ({ last }) => `${ended(last?.reported ?? '')} ${last?.cause ?? ''}`.trim())].map(
      ([text, same]) => `${named(same.map(({ node }) => node.name))} did not join: ${text}`,
    );
  }

  private enter(node: NodePlan, phase: keyof typeof AWAITED): void {
    this.ports.procedure.started(node.name);
    const before = this.awaited.get(node.name);
    const now = { node, phase, since: this.ports.clock.elapsed() };
    this.awaited.set(node.name, now);
    // The step log holds a wait back for a few seconds. Replace it, or it would be shown although that phase is over.
    if (before?.isReported) this.reportWait(now);
  }

  private finish({ name, role }: NodePlan): void {
    this.awaited.delete(name);
    this.hasControlPlane ||= role === 'controlplane';
    this.ports.procedure.started(name);
    this.ports.procedure.ended(name, 'changed');
  }

  private report(): void {
    const work = resourcesText([...this.running.values()].filter(({ isWait }) => !isWait));
    if (work !== '' || this.awaited.size === 0) this.say(`waiting for ${work || 'Pulumi'}`);
    for (const one of this.awaited.values()) this.reportWait(one);
  }

  private reportWait(one: Awaited): void {
    if (one.phase === undefined) return;
    one.isReported = true;
    this.say(`waiting ${AWAITED[one.phase]}${one.last ? `: ${one.last.reported}` : ''}`, one.node.name);
  }

  private say(message: string, node?: string): void {
    this.ports.log.emit({ type: 'progress', node, message, detail: 'wait' });
  }

  private async ask(signal: AbortSignal): Promise<void> {
    const { clock, diagnose } = this.ports;
    const due = [...this.awaited.values()].filter(
      ({ phase, since }) => phase !== undefined && phase !== 'vm' && clock.elapsed() - since >= ASK_EVERY,
    );
    await fewAtOnce(due, async (one) => {
      const found = signal.aborted ? undefined : await diagnose(one.node).catch(() => undefined);
      if (found && !signal.aborted && this.awaited.get(one.node.name) === one) this.note(one, found);
    });
  }

  private note(one: Awaited, found: JoinProgress): void {
    const { clock, log } = this.ports;
    const { name, role } = one.node;
    const isUnreachable = found.stage === undefined;
    this.hasControlPlane ||= role === 'controlplane' && found.stage === 'running';
    if (isUnreachable && role === 'worker' && one.phase === 'join' && !this.hasControlPlane) {
      one.last = { reported: 'its Talos API opens only when a control plane gives it a certificate' };
      one.since = clock.elapsed();
      return;
    }
    one.last = found;
    // One mistake in the stack file concerns all nodes. The quoted error differs from one attempt to the next.
    const key = found.cause?.replace(/\(.*\)/, '');
    if (key === undefined || this.shown.has(key) || (isUnreachable && clock.elapsed() - one.since < UNREACHABLE_FOR))
      return;
    this.shown.add(key);
    log.hint(name, `Still waiting (to correct the stack file, press Ctrl-C). ${found.cause}`);
  }
}

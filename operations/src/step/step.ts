import { randomUUID } from 'node:crypto';
import { type EtcdRecoverer, TalosCli } from '../clients/talos.js';
import type { ApiPath } from '../clients/permissions.js';
import { type Proxmox, ProxmoxClient } from '../clients/proxmox/client.js';
import { connect, type Session } from '../clients/session.js';
import type {
  Clock,
  LifecycleInputs,
  NodeTarget,
  ReleaseTarget,
  Settings,
  StepContext,
} from '../runtime/contract/contract.js';
import { type Environment, runContext } from '../runtime/contract/runContext.js';
import { realClock } from '../runtime/time/clock.js';
import { refusalsAbout, Refusal, type Remedy } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { processLabel, type Processes, realProcesses } from '../runtime/processes/processes.js';
import { printedProgress } from '../runtime/contract/printedProgress.js';
import type { Progress, Report } from '../runtime/contract/progress.js';
import { redactor } from '../runtime/redact.js';
import { isStopping } from '../runtime/processes/stopNote.js';
import { until, type WaitRequest, type WaitTimeout, type Watcher } from '../runtime/time/waiting.js';
import { ended } from '../runtime/words.js';
import type { CustodyKind } from '../runtime/contract/diskTerms.js';
import { nextVmOf } from '../runtime/contract/nodeChange.js';
import type { SignOfUse } from '../clients/neighbours.js';

const refusal = refusalsAbout('node');

/** External dependencies of a step. Tests replace them. */
export interface StepDeps {
  connect: (access: LifecycleInputs['access'], clock: Clock, options?: { patient?: boolean }) => Promise<Session>;
  /** Proxmox only: during a destroy the rest of the cluster may be down. */
  proxmox: (access: LifecycleInputs['access']) => Pick<Proxmox, 'vm' | 'hostState' | 'isOff'>;
  /** The machine API only: a new control plane has no Kubernetes yet. */
  talos: (access: LifecycleInputs['access']) => EtcdRecoverer;
  /** Absent: `keepSnapshot` of etcd/snapshot.ts, which writes a file. */
  keepSnapshot?: (talos: Session['talos'], address: string) => Promise<string>;
  /** Absent: `signOfUse` of clients/neighbours.ts, which asks the network. */
  signOfUse?: (address: string) => Promise<SignOfUse | undefined>;
  processes: Processes;
  /** Whether the user has pressed Ctrl-C in this run. Also for steps that must not just end then. */
  isStopping?: (runId: string) => boolean;
  /** Calls `callback` every `ms` milliseconds without keeping the process alive. @returns a function that stops it. */
  every: (ms: number, callback: () => void) => () => void;
  env: Readonly<Record<string, string | undefined>>;
}

/** Inputs of a step. A node that is removed for good has no release and no VM. */
export type StepInputs = Pick<LifecycleInputs, 'node' | 'access' | 'settings' | 'ownCni'> & { release?: ReleaseTarget };

/** One step for one node, with everything it needs. */
export interface Step {
  /** The phase of a replacement, as users see it: `drain`, `health`, and so on; or `remove`. */
  name: string;
  inputs: StepInputs;
  node: NodeTarget;
  /** Set if Proxmox has shown another custody of its data disk than the state suggests. */
  custody?: CustodyKind;
  settings: Settings;
  session: Session;
  ctx: StepContext;
  deps: StepDeps;
  /** A line of progress: names node and step, carries no secret. */
  report: Report;
  redact: (text: string) => string;
}

/** The timeout is in seconds. */
export interface WaitOptions<T> extends Pick<
  WaitRequest<T>,
  'timeout' | 'look' | 'watch' | 'watchCoversAll' | 'onTimeout'
> {
  every?: number;
  /** It may take hours, and the work continues without us: see `afterCtrlC`. */
  endsAfterCtrlC?: boolean;
}

export const realDeps: StepDeps = {
  connect,
  proxmox: ({ proxmoxEndpoint, proxmoxToken }) => new ProxmoxClient(proxmoxEndpoint, proxmoxToken),
  talos: ({ talosconfig }) => new TalosCli(talosconfig),
  processes: realProcesses,
  isStopping,
  every: (ms, callback) => {
    const timer = setInterval(callback, ms).unref();
    return () => clearInterval(timer);
  },
  env: process.env,
};

/** For what reads the cluster outside of a step. */
export const realPorts: { clock: Clock; deps: StepDeps } = { clock: realClock, deps: realDeps };

/** For steps that the driver runs itself: there is no engine above this process that could end. */
export const OWN_RUN: Partial<StepDeps> = {
  processes: {
    ...realProcesses,
    self: () => ({ ...realProcesses.self(), engine: [] }),
    engineAlive: () => true,
    endWithEngine: () => undefined,
  },
};

/** Run id for a direct `pulumi up`: one for all steps of this process. */
const ownRunId = randomUUID();

export async function openStep(
  name: string,
  made: StepInputs,
  given: Partial<StepContext> = {},
  givenDeps: Partial<StepDeps> = {},
): Promise<Step> {
  const deps = { ...realDeps, ...givenDeps };
  deps.processes.endWithEngine();
  const ctx = context(given, deps);
  const inputs = withControlPlanes(withStepSettings(made, deps.env), runContext(deps.env).found?.controlPlanes);
  const redact = redactor(inputs.access);
  const { node, settings } = inputs;
  const report: Report = (text, kind) => ctx.report({ node: node.name, step: name, text: redact(text), kind });
  const session = await deps.connect(inputs.access, ctx.clock);
  return { name, inputs, node, settings, session, ctx, deps, report, redact };
}

/** The node with its next VM. If the step knows of none, the node as it is. */
export function successorOf({ node, ctx }: Step): NodeTarget {
  return nextVmOf(ctx.change)?.node ?? node;
}

/** @param members see `controlPlanes` of `RunContext`. The step's own node counts with the address that it has in the step. */
export function withControlPlanes<T extends StepInputs>(inputs: T, members: Record<string, string> = {}): T {
  const { name, role, address } = inputs.node;
  if (Object.keys(members).length === 0) return inputs;
  const controlPlanes = Object.values({ ...members, ...(role === 'controlplane' && { [name]: address }) });
  return { ...inputs, access: { ...inputs.access, controlPlanes } };
}

/** The engine shows what a dynamic provider prints while the step runs. */
export function realReport(progress: Progress): void {
  process.stdout.write(`${printedProgress(progress)}\n`);
}

function context(given: Partial<StepContext>, deps: StepDeps): StepContext {
  return {
    runId: runContext(deps.env).runId ?? ownRunId,
    holder: processLabel(deps.processes.self()),
    clock: realClock,
    report: realReport,

    // One for each step: its waits add listeners, which stay when the step is abandoned.
    signal: new AbortController().signal,
    change: { action: 'replace' },
    ...given,
  };
}

/** Longest time between two checks without a watch, in milliseconds. */
const LOOK_EVERY = 2_000;
/** The same with a watch, in case it misses a change. */
const LOOK_BESIDE_WATCH = 15_000;

/** Waits with the step's clock and reports progress. @throws WaitTimeout, AbortError. */
export async function waitFor<T>(step: Step, options: WaitOptions<T>): Promise<T> {
  const { clock, signal } = step.ctx;
  const heed = options.endsAfterCtrlC ? afterCtrlC(step) : undefined;
  const look: typeof options.look = async () => {
    const found = await options.look();
    if ('waiting' in found) heed?.(found.waiting);
    return found;
  };
  return until({
    clock,
    signal,
    every: options.watch ? LOOK_BESIDE_WATCH : LOOK_EVERY,
    ...options,
    look,
    timeout: options.timeout * 1000,
    onWaiting: (text) => step.report(`waiting: ${text}`, 'wait'),
  });
}

/** Seconds that storage still gets after Ctrl-C. Often that is enough to finish the node. */
const AFTER_CTRL_C = 120;

export class StoppedWaiting extends Refusal {}

/** @returns a function to call while storage is awaited. It answers Ctrl-C at once, and throws StoppedWaiting soon after. */
export function afterCtrlC({ node, ctx: { clock, runId }, deps, report }: Step): (waiting: string) => void {
  let end: number | undefined;
  return (waiting) => {
    if (end === undefined && deps.isStopping?.(runId)) {
      end = clock.elapsed() + AFTER_CTRL_C * 1000;
      report(`Ctrl-C: the storage gets ${AFTER_CTRL_C} s more, then the run stops waiting for it`);
    }
    if (end === undefined || clock.elapsed() < end) return;
    const fix = 'wait until the storage has finished, which it does without prox-ops';
    const message = `The storage did not finish within ${AFTER_CTRL_C} s after Ctrl-C: ${ended(waiting)}`;
    const { findings, afterwards } = refusal('step-timed-out', { ...aboutNode(node.name), message, remedy: { fix } });
    throw new StoppedWaiting(findings, afterwards);
  };
}

/** A wait that fails with a message after its timeout. */
export interface TimedWait<T> extends WaitOptions<T> {
  /** What did not happen, to precede "within 60 s": `The machine did not reboot`. */
  failure: string;
  /** The setting that has the timeout. */
  setting?: string;
  remedy?: () => Remedy;
}

/** Like `waitFor`. @throws Refusal after the timeout. */
export function expectWithin<T>(step: Step, { failure, setting, remedy, ...options }: TimedWait<T>): Promise<T> {
  const onTimeout = ({ seconds, waiting }: WaitTimeout): never => {
    const limit = setting === undefined ? `${seconds} s` : `${seconds} s (${setting})`;
    throw refusal('step-timed-out', {
      ...aboutNode(step.node.name),
      message: `${failure} within ${limit}: ${ended(waiting)}`,
      remedy: remedy?.(),
    });
  };
  return waitFor(step, { ...options, onTimeout });
}

/** Watches a collection of the Kubernetes API. */
export function watching(step: Step, path: ApiPath<'watch'>, query: Record<string, string> = {}): Watcher {
  return (onChange, signal) => step.session.kubernetes.watch(path, query, onChange, signal);
}

/** The inputs of a step that a run may override. */
export type OverridableInputs = Pick<LifecycleInputs, 'access' | 'settings'>;

/**
 * The inputs of a step with the run's settings, if it has any. Otherwise a delete would use the settings that its
 * resource was created with, and ignore later edits of the stack file and `--set`.
 */
export function withStepSettings<T extends OverridableInputs>(made: T, env: Environment): T {
  const { update: { steps } = {}, found: { goneNodes } = {} } = runContext(env);
  if (!steps && !goneNodes) return made;
  const { settings = made.settings, linstor = made.access.linstor } = steps ?? {};
  return {
    ...made,
    settings: { ...settings, ...formerPool(made, settings), ...(goneNodes && { goneNodes }) },
    access: { ...made.access, ...(linstor && { linstor }) },
  };
}

/** The node's replicas may still be in the pool that was configured when it joined. */
function formerPool({ access, settings: made }: OverridableInputs, now: Settings): Partial<Settings> {
  if (!access.linstor || made.linstorStoragePool === now.linstorStoragePool) return {};
  return { linstorFormerPool: made.linstorStoragePool };
}

import {
  mergedContext,
  runContext,
  runEnvironment,
  type RunContext,
  type StepSettings,
} from '@prox-ops/operations/runtime/contract/runContext';
import { TEARDOWN } from '@prox-ops/operations/runtime/contract/teardown';
import type { StepError } from '@prox-ops/operations/runtime/findings/refusal';
import { runningCommand } from '@prox-ops/operations/runtime/findings/remedy';
import { splitData } from '@prox-ops/operations/runtime/findings/throughEngine';
import type { EngineEvent, Stack, UpOptions } from '@pulumi/pulumi/automation';
import { ConcurrentUpdateError } from '@pulumi/pulumi/automation/errors';
import { toolError } from '@prox-ops/operations/runtime/processes/toolError';
import { settingsOfSteps } from '../access/access';
import { memorySettings } from './cliEnvironment';
import { plainFailure } from './engineFailure';
import { withPackConfigs } from '../policyPacks/policyConfig';
import { withNeededPlugins } from './pluginDownloads';
import { doing } from '../../run/activity';
import { CommandError, ExitCode, StoppedBeforeChange } from '../../run/exit';
import type { Locks } from '../locks/store';
import { waitForFreeLock } from '../locks/wait';
import { stackConfig, stackFileOf } from '../../stack/stackFile';
import { linstorAccess } from '../../../config/addOns/linstorAccess';
import { backendPorts, clusterPorts } from '../access/ports';
import { migrationsIn, readState, outdatingReads, type StackState } from '../state/state';
import type { NodePermission } from '@prox-ops/operations/runtime/contract/permission';
import type { ConfirmedDeletions } from '@prox-ops/operations/runtime/contract/consent';
import { type Finding, distinctFindings } from '@prox-ops/operations/runtime/findings/finding';
import { keptFile } from '../../../config/reading/keptFiles';
import { clonesIn } from '../vms/platforms';
import { undecidedIn } from '../vms/manualChanges';
import { leftDrivesIn, removedHostsIn } from '../vms/lostHosts';
import { guardedBySteps } from '../vms/doomed';
import { untaggedVmsIn } from '../state/owner';
import {
  dividedListener,
  refuseUnconfirmedDestroy,
  refuseUnconfirmedUpdate,
  type UpdateListeners,
  type UsersLoss,
} from '../state/usersResources';
import { foreignOptionsIn, refuseForeignOptions } from './stackOptions';
import { dataMountsIn } from '../state/dataMounts';

/** What a run may do to each node, by its name. It may do nothing to the others. */
export type Permissions = Record<string, NodePermission>;

/** What the user has agreed to lose. Each update and destroy gets it as an argument, and refuses any other loss. */
export interface Consents {
  /** The VMs that may be deleted, and what each may hold. */
  confirmedDeletions: ConfirmedDeletions;
  /** The resources of the user's own program that may be deleted or replaced. */
  confirmedLosses: readonly UsersLoss[];
}

export const NO_CONSENTS: Consents = { confirmedDeletions: {}, confirmedLosses: [] };

/** What every call of the engine takes. */
interface EngineOptions extends Pick<UpdateListeners, 'onEvent'> {
  /** URNs. Default: all resources. */
  targets?: string[];
  /** URNs to replace even if nothing differs. */
  replace?: string[];
  /** Context for the program, its lifecycle steps and the policies. */
  run?: RunContext;
  /** Aborting it interrupts the engine as Ctrl-C does: it finishes its current steps. */
  signal?: AbortSignal;
  policyPacks?: string[];
  /** URNs of resources whose violations of a policy do not count. */
  unjudged?: readonly string[];
}

/** What one update does. */
export interface UpdateOptions extends Omit<EngineOptions, 'unjudged'>, UpdateListeners {
  /** For the stack's update history. */
  message: string;
}

/** With what its run adds. */
interface PermittedUpdate extends UpdateOptions, EngineOptions, Consents {
  permissions: Permissions;
  /** Called before each attempt. Between two attempts, another run may hold the stack's lock for long. */
  beforeUpdate?: () => Promise<void>;
}

interface DestroyOptions extends Pick<EngineOptions, 'targets' | 'run' | 'signal'>, UpdateListeners, Consents {
  message?: string;
  /** Name of the cluster if all of it is destroyed: its nodes are then not drained. */
  cluster?: string;
}

/** A failed update or preview, with the messages of the engine and of the step that failed. */
export class UpdateError extends CommandError {
  constructor(
    message: string,
    /** The resource that failed, if the engine named one. */
    readonly urn: string | undefined,
    /** The error of the step, if nothing else has failed. */
    readonly stopped?: StepError,
    findings: readonly Finding[] = [],
  ) {
    super(message, ExitCode.error, findings);
    this.name = 'UpdateError';
  }
}

/** Runs a preview. Takes no lock and changes nothing. */
export async function preview(stack: Stack, options: EngineOptions = {}): Promise<void> {
  const foreignOptions = new Set<string>();
  const onEvent = (event: EngineEvent): void => {
    for (const option of foreignOptionsIn(event)) foreignOptions.add(option);
    options.onEvent?.(event);
  };
  const previewing = (): Promise<void> =>
    run(stack, { ...options, onEvent }, (given) => stack.preview(given)).finally(() =>
      refuseForeignOptions(foreignOptions),
    );
  // Some services allow none during an update.
  await doing('Previewing the changes with Pulumi', previewing).catch(refuseSimultaneousRun);
}

/** Runs an update. Its lifecycle steps get the stack file's current settings, and refuse what is not permitted. */
export async function update(
  stack: Stack,
  { permissions, ...options }: PermittedUpdate,
  onReconciled: (what: string) => void,
): Promise<void> {
  const nodes = Object.fromEntries(Object.entries(permissions).map(([name, permission]) => [name, { permission }]));
  const state = await readState(stack);
  const givenUp = { ...guardedBySteps(state), ...options.confirmedDeletions };
  const own = { update: { steps: await currentSettings(stack, state), isHeldToPlan: true, givenUp }, nodes };
  const withSettings = { ...options, run: mergedContext(own, options.run ?? {}), onEvent: dividedListener(options) };
  const asPreview = {
    ...withSettings,
    run: mergedContext(withSettings.run, { preview: { planOnly: true } }),
    policyPacks: [],
  };
  await withLock(stack, onReconciled, async () => {
    await refuseUnconfirmedUpdate(await readState(stack), options, (onEvent) =>
      preview(stack, { ...asPreview, onEvent }),
    );
    await options.beforeUpdate?.();
    await run(stack, withSettings, (given) => outdatingReads(stack, withoutExtraReads(stack).up(given)));
  });
}

/** The stack file's current settings for lifecycle steps. Their inputs in the state have those of the last update. */
async function currentSettings(stack: Stack, state: StackState): Promise<StepSettings> {
  const config = await stackConfig(stack);
  return {
    settings: { ...settingsOfSteps(stack, config), ...dataMountsIn(state) },
    ...(config.linstor && { linstor: linstorAccess(config.linstor) }),
  };
}

/** Deletes the targets. Without targets it deletes every resource that is not protected. */
export async function destroy(
  stack: Stack,
  { cluster, ...options }: DestroyOptions,
  onReconciled: (what: string) => void,
): Promise<void> {
  const act: Act = (given) => outdatingReads(stack, withoutExtraReads(stack).destroy(given));
  const variables = cluster === undefined ? {} : { [TEARDOWN]: cluster };
  const context = mergedContext(options.run ?? {}, { update: { givenUp: options.confirmedDeletions } });
  await withLock(stack, onReconciled, async () => {
    refuseUnconfirmedDestroy(await readState(stack), options);
    await run(stack, { ...options, run: context, onEvent: dividedListener(options) }, act, variables);
  });
}

/**
 * After each update the Automation API runs the CLI three more times, to read outputs and history that are not used
 * here. Skipping that saves one or two seconds a node.
 */
function withoutExtraReads(stack: Stack): Stack {
  const lean = Object.create(stack) as Stack;
  return Object.assign(lean, { outputs: () => Promise.resolve({}), info: () => Promise.resolve(undefined) });
}

function common(stack: Stack, options: EngineOptions & { message?: string }) {
  const { policyPacks } = options;
  return {
    color: 'never' as const,
    ...(runContext().instead?.keptFiles !== undefined && { configFile: keptFile(stackFileOf(stack)) }),
    ...(options.targets && { target: options.targets }),
    ...(options.replace && { replace: options.replace }),
    ...(options.message !== undefined && { message: options.message }),
    ...(policyPacks && { policyPacks }),
  };
}

type Act = (
  given: Pick<UpOptions, keyof ReturnType<typeof common> | 'policyPackConfigs' | 'signal' | 'onEvent'>,
) => Promise<unknown>;

async function run(stack: Stack, options: EngineOptions, act: Act, variables = {}): Promise<void> {
  await backendPorts(stack).installPlugins(stack.workspace.workDir);
  // The program itself reports an invalid stack file.
  const config = await stackConfig(stack, { runsSops: false }).catch(() => undefined);
  const described = options.run?.scope?.onlyNodes?.length || Object.keys(config?.nodes ?? {}).length;
  const memory = memorySettings(described, process.env);
  const hosts = options.policyPacks?.length ? await removedHostsIn(stack, config) : {};
  const state = await readState(stack);
  const placed = {
    ...options,
    run: mergedContext(
      migrationsIn(state),
      untaggedVmsIn(state),
      leftDrivesIn(state, config),
      clonesIn(state, config),
      await undecidedIn(stack, state),
      hosts,
      options.run ?? {},
    ),
  };
  const runWith = (policyPackConfigs: string[]): Promise<void> => {
    const configured: Act = (given) => act({ ...given, ...(given.policyPacks && { policyPackConfigs }) });
    return withNeededPlugins((more) => runOnce(stack, placed, configured, { ...memory, ...variables, ...more }));
  };
  await withPackConfigs(stack, options.policyPacks ?? [], runWith, options.unjudged);
}

async function runOnce(
  stack: Stack,
  options: EngineOptions,
  act: Act,
  variables: Record<string, string>,
): Promise<void> {
  const failure = new FailureCollector();
  const environment = stack.workspace.envVars;
  const command = runningCommand(clusterPorts(stack).deps.env);
  const { keptFiles, proxmoxStandIn } = runContext().instead ?? {};
  const own = { command, instead: { keptFiles, proxmoxStandIn } };
  const context = runEnvironment(mergedContext(own, runContext(environment), options.run ?? {}));
  stack.workspace.envVars = { ...environment, ...variables, ...context };
  // The Automation API never removes its listener from a signal, so each update gets a new one.
  const controller = new AbortController();
  const interrupt = (): void => controller.abort();
  const onEvent = (event: EngineEvent): void => {
    failure.add(event);
    options.onEvent?.(event);
  };
  options.signal?.addEventListener('abort', interrupt);
  try {
    await act({ ...common(stack, options), signal: controller.signal, onEvent });
  } catch (error) {
    const known = error instanceof ConcurrentUpdateError || error instanceof CommandError;
    if (known || !(error instanceof Error)) throw error;
    throw failure.toError(error);
  } finally {
    stack.workspace.envVars = environment;
    options.signal?.removeEventListener('abort', interrupt);
  }
}

/** Collects error diagnostics: an `UpdateError` shows these instead of the CLI's whole output. */
class FailureCollector {
  private readonly messages: string[] = [];
  private urn: string | undefined;
  private stopped: StepError | undefined;
  private readonly findings: Finding[] = [];

  add(event: EngineEvent): void {
    const diagnostic = event.diagnosticEvent;
    if (diagnostic?.severity === 'error') {
      const { message, findings, stopped } = splitData(withoutColourCodes(diagnostic.message));
      this.messages.push(message);
      this.findings.push(...findings);
      this.stopped ??= stopped;
    }
    const violation = event.policyEvent;
    if (violation?.enforcementLevel === 'mandatory' && !('exceptions' in violation))
      this.messages.push(`policy ${violation.policyName}: ${withoutColourCodes(violation.message)}`);
    this.urn ??= event.resOpFailedEvent?.metadata.urn;
  }

  toError(cause: Error): UpdateError {
    const reported = this.messages.filter((message) => !/^(update|preview) failed$/i.test(message.trim()));
    const messages = [...new Set(plainFailure(reported, cause.message))];
    const text = messages.length > 0 ? firstOf(messages) : toolError(splitData(cause.message).message);
    return new UpdateError(
      text,
      this.urn,
      messages.length === 1 ? this.stopped : undefined,
      distinctFindings(this.findings),
    );
  }
}

/** Removes the engine's colour codes. */
export function withoutColourCodes(message: string): string {
  return message.replaceAll(/<\{%.*?%\}>/g, '').trim();
}

/** The most messages shown for one failure: a single cause can fail every resource. */
const SHOWN = 5;

function firstOf(messages: string[]): string {
  const more = messages.length - SHOWN;
  return [...messages.slice(0, SHOWN), ...(more > 0 ? [`... and ${more} more`] : [])].join('\n');
}

/** Runs an engine command that takes the stack's lock. When another run holds it, waits and tries once more. */
async function withLock(stack: Stack, onReconciled: (what: string) => void, act: () => Promise<void>): Promise<void> {
  try {
    await act();
  } catch (error) {
    if (!(error instanceof ConcurrentUpdateError)) throw error;
    await waitForStackLock(stack, onReconciled);
    await act().catch(refuseSimultaneousRun);
  }
}

function refuseSimultaneousRun(error: unknown): never {
  if (!(error instanceof ConcurrentUpdateError)) throw error;
  throw new StoppedBeforeChange(
    `Another run took the stack's lock at the same time.\n${toolError(error.message)}`,
    ExitCode.held,
  );
}

/**
 * Waits until no other run holds the stack's lock, at most rollout.lockTimeout. Clears the lock of a run that is gone.
 * @throws CommandError with the holder.
 */
export async function waitForStackLock(
  stack: Stack,
  report: (what: string) => void,
  signal: AbortSignal = new AbortController().signal,
): Promise<void> {
  const ports = backendPorts(stack);
  const store = await locksOf(stack);
  const { lockTimeout } = (await stackConfig(stack)).rollout;
  const { clock } = clusterPorts(stack);
  const waiting = { store, clock, ownership: ports.ownership, signal, timeout: lockTimeout * 1000, report };
  await outdatingReads(stack, waitForFreeLock(waiting));
}

/** The stack's locks, on every backend. */
export async function locksOf(stack: Stack): Promise<Locks> {
  return (await backendPorts(stack).lockStore(stack)) ?? (await import('../locks/throughCli.js')).cliLocks(stack);
}

import { named } from '@prox-ops/operations/runtime/words';
import { ProxOpsError } from './error';
import type {
  StackAbortOptions,
  StackBackupOptions,
  StackCallOptions,
  StackCheckOptions,
  StackHealthOptions,
  StackKubeconfigOptions,
  StackPlanOptions,
  StackReleaseOptions,
  StackRollbackOptions,
  StackRollOptions,
  StackRunOptions,
  StackUpOptions,
} from './options';

/** How an option reaches the command: as the flag of the same name, as its argument, or not on the command line. */
type Form = 'flag' | 'argument' | 'callback' | 'signal';
type Forms<Options> = Record<keyof Options, Form>;

const CALL: Forms<StackCallOptions> = { signal: 'signal' };
const RUN: Forms<StackRunOptions> = { ...CALL, onEvent: 'callback', reason: 'flag' };
const UP: Forms<StackUpOptions> = { ...RUN, confirm: 'callback', skipPolicies: 'flag' };
const PLAN: Forms<StackPlanOptions> = {
  ...CALL,
  nodes: 'flag',
  replace: 'flag',
  role: 'flag',
  maxNodes: 'flag',
  parallel: 'flag',
  strategy: 'flag',
  approveMajor: 'flag',
  set: 'flag',
};

/** The options of each command that a script can call. */
export const OPTIONS = {
  status: CALL,
  plan: PLAN,
  health: { ...CALL, node: 'argument', wait: 'flag' } satisfies Forms<StackHealthOptions>,
  release: { ...CALL, talos: 'argument', kubernetes: 'flag', undo: 'flag' } satisfies Forms<StackReleaseOptions>,
  kubeconfig: { ...CALL, name: 'flag' } satisfies Forms<StackKubeconfigOptions>,
  check: { ...CALL, roll: 'flag', skipPolicies: 'flag' } satisfies Forms<StackCheckOptions>,
  backup: { ...CALL, file: 'argument', recipient: 'flag', passphraseFile: 'flag' } satisfies Forms<StackBackupOptions>,
  up: UP,
  rollback: { ...UP, node: 'argument' } satisfies Forms<StackRollbackOptions>,
  abort: { ...RUN, confirm: 'callback', node: 'argument' } satisfies Forms<StackAbortOptions>,
  roll: {
    ...PLAN,
    ...UP,
    beforeNode: 'callback',
    afterNode: 'callback',
    unattended: 'flag',
    timeLimit: 'flag',
    suspendFlux: 'flag',
    skipBackup: 'flag',
  } satisfies Forms<StackRollOptions>,
};

export type CommandName = keyof typeof OPTIONS;

/**
 * What follows the command and its stack on the command line. The command checks the values.
 * @throws ProxOpsError for an option that it would not see: scripts often run without a check of their types.
 */
export function commandArguments(command: CommandName, options: object): string[] {
  const forms: Record<string, Form> = OPTIONS[command];
  refuseUnknown(`${command}()`, options, Object.keys(forms));
  const having = (form: Form): [string, unknown][] =>
    Object.entries(options).filter(([key, value]) => forms[key] === form && value !== undefined);
  for (const [key, value] of having('callback'))
    if (typeof value !== 'function') throw new ProxOpsError(`The option ${key} of ${command}() must be a function.`);
  const flags = having('flag').flatMap(([key, value]) => flagsOf(command, key, value));
  return [...flags, '--', ...having('argument').map(([, value]) => String(value))];
}

/** @param call like `roll()`. @throws ProxOpsError */
export function refuseUnknown(call: string, options: unknown, known: string[]): void {
  const list = named(known, Infinity);
  if (typeof options !== 'object' || options === null) throw new ProxOpsError(`${call} takes an object, with ${list}.`);
  const unknown = Object.keys(options).find((key) => !known.includes(key));
  if (unknown !== undefined) throw new ProxOpsError(`${call} has no option ${unknown}. It takes ${list}.`);
}

function flagsOf(command: CommandName, key: string, value: unknown): string[] {
  const flag = `--${key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
  if (typeof value === 'boolean') return value ? [flag] : [];
  if (key === 'set') return Object.entries(value ?? {}).map(([name, one]) => `${flag}=${name}=${String(one)}`);
  const values: unknown[] = [value].flat();
  // Without the flag, a filter that has found no node would select all of them.
  if (values.length === 0 || values.some((one) => one === '' || one === null))
    throw new ProxOpsError(
      `${command}() has not started, because its option ${key} is empty. Fill it, or leave it out.`,
    );
  return values.map((one) => `${flag}=${String(one)}`);
}

import { type Environment, runContext, type RunningCommand } from '../contract/runContext.js';
import { shellWord } from '../shellWord.js';

/** What to do about a problem. */
export interface NextAction<Fix = string> extends Afterwards {
  /** What the user does first. A command may only be at its end, after a colon. */
  fix?: Fix;
}

/** How a run continues when the problem is fixed. The running command decides the words. */
export interface Afterwards {
  /** resume, the default: finish the node. retry: run the same command again. restart: abort, then resume. */
  next?: 'resume' | 'retry' | 'restart';
  /** What that command does, to follow the words "That command". */
  which?: string;
  /** Another way out. */
  or?: 'abort' | 'roll back' | undefined;
  /** A further sentence, without its full stop. */
  note?: string;
  /** What the user achieves with these entries of `rollout.acceptMissing`. */
  accept?: [purpose: string, subjects: readonly string[]];
}

export const FIX = 'fix the problem';

/** These continue where they have stopped. The nodes of any other command are finished by `roll`. */
const RESUMING = ['reboot', 'abort', 'host drain', 'host resume', 'shutdown', 'start', 'destroy', 'orphans'];

/** Those of them after which a way out helps and is not refused. After `roll`, all are possible. */
const WAYS_OUT: Record<'abort' | 'roll back' | '--set', string[]> = {
  abort: ['reboot'],
  'roll back': [],
  '--set': ['reboot', 'host drain', 'host resume'],
};

const resumes = ({ name = '' }: RunningCommand): boolean => RESUMING.includes(name);
const offers = (command: RunningCommand, way: keyof typeof WAYS_OUT): boolean =>
  !resumes(command) || WAYS_OUT[way].includes(command.name ?? '');

/** Empty in a direct `pulumi up`. */
export function runningCommand(env?: Environment): RunningCommand {
  return runContext(env).command ?? {};
}

/** The flags of a rollout that `plan` does not have. */
const ONLY_OF_ROLL = /^--(suspend-flux|skip-|policy-pack)/;

/**
 * A command for the same stack, which can be pasted. A rollout keeps what the user has allowed this one. Once a rollout has
 * begun, a `roll` that names no nodes is its continuation.
 */
export function proxOps(words: string, command = runningCommand()): string {
  const { stackFlags = [], consentFlags = [], resumeFlags } = command;
  const [name = '', ...rest] = words.split(' ');
  if (name === 'roll' && resumeFlags && !/--(nodes|replace)/.test(words))
    return resumeFlags.map((flags) => proxOps([name, flags, ...rest].join(' '), command)).join(' && ');
  const isRefused = (flag: string): boolean =>
    (flag.startsWith('--strategy') && words.includes('--strategy')) ||
    (/^--(strategy|parallel)/.test(flag) && words.includes('--replace')) ||
    (name === 'plan' && ONLY_OF_ROLL.test(flag));
  const kept = ['roll', 'plan'].includes(name) ? consentFlags.filter((flag) => !isRefused(flag)) : [];
  return ['npx prox-ops', name, ...kept, ...rest, ...stackFlags].join(' ');
}

/** A line for the shell that calls Pulumi directly. The shell may have neither the CLI nor the variables of the stack. */
export function withPulumi(line: string): string {
  return `eval "$(${proxOps('env')} || echo false)" && ${line}`;
}

/** `proxOps` for the chosen nodes that are left. Only while none of them is half changed: it might be replaced again. */
export function forSameNodes(words: string, command = runningCommand()): string {
  const [name = '', ...rest] = words.split(' ');
  return proxOps([name, ...(command.nodeFlags ?? []), ...rest].join(' '), command);
}

/** How the user continues with this setting, `KEY=VALUE`. */
export function withSetting(setting: string, command = runningCommand()): string {
  if (!takesSettings(command)) return `set ${setting} in the stack file`;
  return resumes(command) ? `the same command with --set ${setting}` : forSameNodes(`roll --set ${setting}`, command);
}

/** After a refused rollback, `roll` would not roll anything back. */
function takesSettings(command: RunningCommand): boolean {
  return offers(command, '--set') && command.name !== 'rollback';
}

/** The same for further entries of a list. `--set` adds them, but a list that is set in the stack file would lose its others. */
export function withEntries(key: string, entries: readonly string[], command = runningCommand()): string {
  return takesSettings(command)
    ? withSetting(shellWord(`${key}=${entries.join(',')}`), command)
    : `add ${entries.join(', ')} to ${key} in the stack file`;
}

/** How the user accepts these and nothing else. */
export function howToAccept(subjects: readonly string[], command = runningCommand()): string {
  return withEntries('rollout.acceptMissing', [...new Set(subjects)], command);
}

/**
 * Words a remedy for the running command. It leaves out what is refused or useless after that command.
 * Each command ends its line, so that it can be pasted.
 */
export function remedyText(remedy: NextAction, command = runningCommand(), node = 'NODE'): string {
  const { fix, next = 'resume', which, or, note, accept: [purpose, subjects = []] = [] } = remedy;
  const same = 'run the same command again';
  const run = (words: string): string => `run ${proxOps(words, command)}`;
  const resume = resumes(command) && !command.resumeFlags ? same : run('roll');
  // The same command would replace the finished nodes again, or count its --max-nodes from zero.
  const rest = command.resumeFlags && `run ${forSameNodes('roll', command)}`;
  const retry = rest ?? same;
  const restart = offers(command, 'abort') ? `${run(`abort ${node}`)}\nThen ${rest ?? resume}` : resume;
  const others = {
    abort: `To return the node to service unchanged instead, ${run('abort')}`,
    'roll back': `To give the node its previous release instead, ${run(`rollback ${node}`)}`,
  };
  const first = fix ? `${fix}${/[,;:.]/.test(fix) ? '\nThen ' : ', then '}` : '';
  const lines = [
    first + { resume, retry, restart }[next],
    which && `That command ${which}.`,
    or && offers(command, or) && others[or],
    note && `${note}.`,
    subjects.length > 0 &&
      `To ${purpose}: ${howToAccept(subjects, rest && next === 'retry' ? command : { ...command, nodeFlags: [] })}`,
  ];
  return lines.filter(Boolean).join('\n');
}

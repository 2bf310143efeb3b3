import { InvalidArgumentError, Option, type Command } from 'commander';
import { amountIn, wordAmong } from '../../config/reading/typed';
import { OWN_NODE, STRATEGIES } from '../run/choices';

/** Options of every command. */
export function withCommonOptions(command: Command): Command {
  return command
    .option('-C, --cwd <directory>', 'project directory (default: the working directory or a parent of it)')
    .option('-s, --stack <name>', 'STACK or ORG/PROJECT/STACK (default: PULUMI_STACK, or the only one)')
    .option('--json', 'print JSON instead of text');
}

/** Options of commands that change something. */
export function withAuditOptions(command: Command): Command {
  return withCommonOptions(command)
    .option('--reason <text>', 'reason for this run, which the event log records')
    .addOption(
      new Option('--metrics-file <file>', 'write Prometheus metrics of the run to a file').env('PROX_OPS_METRICS_FILE'),
    )
    .option('--summary-file <file>', 'write the closing summary to a file as well');
}

export function withPolicies(command: Command): Command {
  return command
    .option(
      '--policy-pack <directory...>',
      'also run the policy packs in these folders, besides those of the stack file',
    )
    .option(
      '--skip-policies <day: reason>',
      "skip the built-in policies for at most 30 days: 'YYYY-MM-DD: why they are skipped'",
    );
}

/** For runs that a timer or a workflow starts. */
export function withDeadline(command: Command): Command {
  return command
    .option('--unattended', 'like --yes, but only in rollout.windows, and never with a release that was rolled back')
    .option('--time-limit <duration>', 'start a node only if it should finish within this time, e.g. 3h', parseSeconds);
}

export function withPlanFlags(command: Command): Command {
  return command
    .addOption(
      new Option('--strategy <how>', 'replace VMs or upgrade in place (default: rollout.strategy)').choices(STRATEGIES),
    )
    .option('--approve-major', 'allow an upgrade to another major release of Talos')
    .option('--nodes <names...>', 'change only these nodes', collectNames)
    .addOption(
      new Option('--replace <names...>', 'give these nodes a new VM even if they are up to date, and change no others')
        .argParser(collectNames)
        .conflicts(['nodes', 'role', 'strategy', 'parallel']),
    )
    .addOption(new Option('--role <role>', 'change only nodes of this role').choices(['controlplane', 'worker']))
    .option('--max-nodes <n>', 'stop after N nodes', parsePositive)
    .option('--parallel <n>', 'replace up to N workers at once, when it is safe', parsePositive)
    .option('--on-node <name>', `node that this command runs on; it is not replaced by this run (default: ${OWN_NODE})`)
    .addOption(repeatable('--set <key=value>', 'override a setting, like linstor.settleTimeout=45m'));
}

export function withConfirmOptions(command: Command): Command {
  return command.option('-y, --yes', 'do not ask for confirmation');
}

/** For commands that change something without a question: a script can pass --yes to each of them. */
export function neverAsks(command: Command): Command {
  return command.option('-y, --yes', 'has no effect: this command never asks');
}

/** Lets each choice of each command be spelled as in the stack file: `--role Control-Plane`. */
export function acceptSpellings(command: Command): void {
  for (const input of [...command.options, ...command.registeredArguments]) {
    const { argChoices } = input;
    const parse = input.parseArg?.bind(input);
    if (argChoices && parse) input.parseArg = (typed, before) => parse(wordAmong(typed, argChoices) ?? typed, before);
  }
  command.commands.forEach(acceptSpellings);
}

/** `600` or `10m`. */
export function parseSeconds(text: string): number {
  const value = amountIn('seconds', text) ?? Number(text);
  if (!Number.isInteger(value) || value < 1)
    throw new InvalidArgumentError('It must be a number of seconds, or a duration like 10m.');
  return value;
}

/** A whole number above 0. */
export function parsePositive(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1) throw new InvalidArgumentError('It must be a whole number above 0.');
  return value;
}

/** A whole number from 0. */
export function wholeNumber(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('It must be a whole number.');
  return Number(text);
}

/** Collects names, repeated or separated by commas. */
export function collectNames(value: string, before: string[] = []): string[] {
  return [...before, ...value.split(',').filter((name) => name !== '')];
}

export function repeatable(flags: string, description: string): Option {
  return new Option(flags, `${description}; can be repeated`).argParser(collectRepeated);
}

export function collectRepeated(value: string, before: string[] = []): string[] {
  return [...before, value];
}

/** The groups in the help of `roll` and `plan`, the common ones first. Other options come last. */
const OPTION_GROUPS: Record<string, string[]> = {
  'Common options:': ['--yes', '--nodes', '--replace', '--role', '--max-nodes', '--set'],
  'How nodes are changed:': ['--strategy', '--parallel', '--approve-major', '--suspend-flux', '--skip-backup'],
  'Timers and workflows:': ['--unattended', '--only-in-windows', '--time-limit', '--on-node'],
  'Policies:': ['--policy-pack', '--skip-policies'],
  'Output and records:': ['--json', '--out', '--reason', '--metrics-file', '--summary-file'],
};

/** Call it after the last option of the command. */
export function groupOptions(command: Command): Command {
  const order = Object.values(OPTION_GROUPS).flat();
  const rank = ({ long = '' }: Option): number => (order.includes(long) ? order.indexOf(long) : order.length);
  for (const [heading, flags] of Object.entries(OPTION_GROUPS))
    for (const option of command.options) if (flags.includes(option.long ?? '')) option.helpGroup(heading);
  return command.configureHelp({
    // Commander would order the groups as their options were declared.
    groupItems: (_, visible, groupOf) => {
      const sorted = visible.toSorted((one, other) => rank(one as Option) - rank(other as Option));
      return Map.groupBy(sorted, groupOf);
    },
  });
}

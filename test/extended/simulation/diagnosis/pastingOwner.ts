import assert from 'node:assert/strict';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import type { Command } from 'commander';
import type { Backup } from '../../../../lab/proxmox/vm/model.js';
import type { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { product } from '../../../simulation/product';
import { type Belongings, BY_HAND, freeIdFor, repair } from './byHand';
import type { End } from './troubles';

const { runningCommandOf } = product('build/driver/cli/action');
const { buildProgram } = product('build/driver/cli/program');
const { checkSituation } = product('build/driver/cli/situation/check');

const ROUNDS = 40;
/** A command ends its line. */
const COMMAND = /(?:run on (?<host>[a-z]+): (?<shell>.+)|(?<words>(?:npx prox-ops|kubectl|talosctl) .+))$/;
/** Advice under a condition that no case here meets. */
const NOT_MET = /If a patch is the cause|To see the whole plan|To let (it|one of them) follow the active release/;
/** They need the real Pulumi or talosctl. Their line is only parsed. */
const NOT_SIMULATED = /^(secrets (rotate|accept)|catch-up)$/;

/** The command and its options, as the real command line reads them. @throws CommanderError. */
function parsed(words: string[]): { path: string; args: string[]; options: Record<string, unknown> } {
  let found: ReturnType<typeof parsed> | undefined;
  const capture = (command: Command, path: string[]): void => {
    command.exitOverride();
    for (const one of command.commands) capture(one, [...path, one.name()]);
    if (command.commands.length === 0)
      command.action(() => void (found = { path: path.join(' '), args: command.args, options: command.opts() }));
  };
  const program = buildProgram('0.0.0');
  capture(program, []);
  program.parse(words, { from: 'user' });
  return found!;
}

/** Has only the printed text. Pastes its first command, or does what it asks of a person, until the cluster is whole. */
export class PastingOwner implements Belongings {
  readonly backups = new Map<string, Backup>();
  /** What was printed and done, for the reader of a failure. */
  readonly story: string[] = [];
  /** For a trouble that the simulated world cannot end. */
  cure: { says: RegExp; end: End } | undefined;

  constructor(readonly site: ProxmoxHistory) {}

  backUp(): Promise<void> {
    const { byHand, site } = this.site.proxmox;
    return this.site.inProxmox(() => {
      for (const { vmid, config } of site.vms.all())
        if (/^[cw]\d$/.test(config['name'] ?? '')) this.backups.set(config['name']!, byHand.backup(vmid));
    });
  }

  /** @throws AssertionError if there is no advice, if it is refused without a new step, or if it returns to an earlier one. */
  async followAdvice(): Promise<void> {
    const followed: string[] = [];
    let refusal: string | undefined;
    for (let round = 0; round < ROUNDS; round++) {
      const printed = refusal ?? (await this.troubleInStatus());
      if (printed === undefined) return this.assertWhole();
      this.story.push(printed);
      const { problem, steps } = firstAdvice(printed, this.cure?.says);
      this.check(steps.length > 0, 'There is no advice.');
      this.check(!followed.includes(problem), 'This advice was followed before.');
      const isOfStatus = refusal === undefined;
      for (const line of steps) if ((refusal = await this.follow(line)) !== undefined) break;
      // `status` may advise a command again that was refused with another step. That step must not return.
      if (!isOfStatus || refusal === undefined) followed.push(problem);
    }
    this.check(false, 'The advice does not end.');
  }

  private check(isRight: boolean, what: string): void {
    assert.ok(isRight, `${this.story.join('\n')}\n\n${what}`);
  }

  private assertWhole(): void {
    const problems = [...this.site.flaws(), ...this.site.violations()];
    this.check(problems.length === 0, `status has no advice, but ${problems.join('; ')}`);
  }

  /** Undefined if nothing is wrong. Edits that wait for a rollout are not wrong. */
  private async troubleInStatus(): Promise<string | undefined> {
    const { status, situation, printed } = await this.site.readStatus();
    const isWhole = status && !situation && !status.causes?.length && status.manualChanges.length === 0;
    return isWhole ? undefined : `$ status\n${printed.replace(/^[┌│├└].*\n/gm, '')}`;
  }

  /** @returns what a command has printed that has failed. */
  private async follow(line: string): Promise<string | undefined> {
    const [says, act] = BY_HAND.find(([pattern]) => pattern.test(line)) ?? [];
    const isCure = this.cure?.says.test(line) === true;
    if (isCure) this.cure?.end();
    if (says && act) {
      this.story.push(`(by hand: ${says.source})`);
      await this.site.inProxmox(() => act(this, says.exec(line)!.slice(1)));
    }
    const { host, shell, words } =
      COMMAND.exec(line.replace(/(\w+) --from VMID/, (_, node: string) => `${node} --from ${freeIdFor(node)}`))
        ?.groups ?? {};
    if (shell !== undefined && !says && !isCure)
      for (const command of shell.split(' && ')) await this.onHost(command, host);
    for (const command of words?.split(' && ') ?? []) {
      this.story.push(`$ ${command}`);
      const refusal = await this.paste(wordsOf(command));
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  private async onHost(command: string, host: string | undefined): Promise<void> {
    this.story.push(`${host}# ${command}`);
    const { exitCode, output } = await this.site.deletions.advised(() => this.site.shell(wordsOf(command), host));
    this.check(exitCode === 0, output);
  }

  private async paste([program, ...words]: string[]): Promise<string | undefined> {
    if (program === 'npx') return this.proxOps(words.slice(1));
    if (program === 'talosctl') return undefined;
    assert.deepEqual(words.slice(0, 2), ['delete', 'node']);
    return void this.site.site.world.api.remove(`/api/v1/nodes/${words[2]}`);
  }

  private parse(words: string[]): ReturnType<typeof parsed> {
    try {
      return parsed(words);
    } catch (error) {
      return assert.fail(`${this.story.join('\n')}\n\n${String(error)}`);
    }
  }

  private async proxOps(words: string[]): Promise<string | undefined> {
    const { path, args, options } = this.parse(words);
    if (path === 'status' || path === 'health') return undefined;
    const refusal = await this.site.read(path, ({ stack }) =>
      checkSituation(stack, path, options, () => undefined).then(
        () => '',
        (error: Error) => error.message,
      ),
    );
    if (refusal !== '') return refusal;
    if (NOT_SIMULATED.test(path)) return undefined;
    const { events, world } = this.site.site;
    // The simulation has no snapshot of etcd for a next VM. The suite e2e/machines replaces an only control plane.
    if (String(options['replace']) === 'c1' && world.machines.etcd.members.length === 1 && world.isApiUp())
      return void (await this.site.inProxmox(() => repair(this, ['c1'])));
    const flags = ['nodes', 'replace', 'set', 'from'].flatMap((key) =>
      ([options[key] ?? []].flat() as (string | number)[]).flatMap((value) => [`--${key}`, `${value}`]),
    );
    const first = events.length;
    // As in the command's own process, advice repeats its flags.
    const announced = runEnvironment({ command: runningCommandOf(path, options) });
    Object.assign(process.env, announced);
    const { exitCode, output } = await this.site.run([...path.split(' '), ...args, ...flags]).finally(() => {
      for (const name of Object.keys(announced)) delete process.env[name];
    });
    const ofNodes = events.slice(first).flatMap((event) => (event.type === 'node.finished' && event.message) || []);
    return exitCode === 0 ? undefined : [...ofNodes, output].join('\n');
  }
}

function wordsOf(command: string): string[] {
  return (command.match(/(?:'[^']*'|\S)+/g) ?? []).map((word) => word.replaceAll("'", ''));
}

/**
 * The lines of the first advice, and all that is said up to its end. Reading logs repairs nothing, so the line after that
 * belongs to it, and so does each line that begins with "Then".
 */
function firstAdvice(printed: string, cure = COMMAND): { problem: string; steps: string[] } {
  const lines = printed
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => !NOT_MET.test(line));
  const first = lines.findIndex((line) =>
    [COMMAND, cure, ...BY_HAND.map(([says]) => says)].some((one) => one.test(line)),
  );
  if (first < 0) return { problem: printed, steps: [] };
  let end = first + 1;
  while (end < lines.length && (lines[end]!.startsWith('Then ') || / prox-ops health\b/.test(lines[end - 1]!))) end++;
  return { problem: lines.slice(0, end).join('\n'), steps: lines.slice(first, end) };
}

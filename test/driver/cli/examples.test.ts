import assert from 'node:assert/strict';
import type { Command } from 'commander';
import { EXAMPLES, pathOf } from '../../../driver/cli/examples';
import { buildProgram } from '../../../driver/cli/program';

describe('the examples in the help', () => {
  /** All commands that do something. */
  function leaves(command: Command): Command[] {
    const inner = command.commands.filter((candidate) => candidate.name() !== 'help');
    return inner.length === 0 ? [command] : inner.flatMap(leaves);
  }

  it('exist for each command, and for no other', () => {
    const paths = leaves(buildProgram('0.0.0')).map(pathOf);
    assert.deepEqual(Object.keys(EXAMPLES).sort(), paths.sort());
  });

  for (const [path, examples] of Object.entries(EXAMPLES)) {
    for (const [line] of examples) {
      it(`are valid: prox-ops ${line}`, async () => {
        const program = buildProgram('0.0.0');
        const run: string[] = [];
        for (const command of leaves(program)) command.exitOverride().action(() => void run.push(pathOf(command)));
        const [own = ''] = line.split(/ [|>]/);
        await program.parseAsync(own.split(' '), { from: 'user' });
        assert.deepEqual(run, [path]);
      });
    }
  }
});

describe('--yes', () => {
  /** They change nothing in the cluster, the stack file or the state, or run only in workflows. */
  const WITHOUT =
    /^(config|ci) |^(inspect|plan|status|health|verify|versions|check|report|snapshot|templates|completion)$/;
  const FILES_ONLY = /^(backup|kubeconfig|talosconfig|secrets (ages|check))$/;

  it('is accepted by every command that changes something', () => {
    const commands = buildProgram('0.0.0').commands.flatMap((command) =>
      command.commands.length > 0 ? command.commands : [command],
    );
    const missing = commands
      .filter(({ options }) => !options.some(({ long }) => long === '--yes'))
      .map(pathOf)
      .filter((path) => !WITHOUT.test(path) && !FILES_ONLY.test(path));
    assert.deepEqual(missing, []);
  });
});

import assert from 'node:assert/strict';
import { buildProgram } from '../../driver/cli/program';
import { pages, readPage } from '../support/manual';

/** A command in a code block or between backticks, up to a comment or the next command of the shell. */
const COMMAND = /(?:npx |`)prox-ops ([a-z][^`\n#;|)]*)/g;

describe('the commands in the manual', () => {
  const program = buildProgram('0.0.0');

  function exists(line: string): boolean {
    const words = line.trim().split(/\s+/);
    let command = program;
    const options = [...program.options];
    for (const word of words) {
      const next = command.commands.find((one) => one.name() === word);
      if (!next) break;
      command = next;
      options.push(...next.options);
    }
    const flags = words.filter((word) => word.startsWith('--'));
    return command !== program && flags.every((flag) => options.some(({ long }) => long === flag));
  }

  it('are checked against the command line of prox-ops', () => {
    assert.deepEqual(['host drain pve2 --dry-run', 'roll --nope', 'nope'].map(exists), [true, false, false]);
  });

  it('ask before they change a node, and write to no file that a variable of the reader names', () => {
    const harmful = /^ *npx prox-ops (?!init).* --yes\b|(>|\brm) .*\$\{?(KUBE|TALOS)CONFIG/gm;
    assert.deepEqual(
      pages().flatMap((page) => readPage(page).match(harmful) ?? []),
      [],
    );
  });

  for (const page of pages())
    it(`exist with their options in ${page}`, () => {
      const lines = [...readPage(page).matchAll(COMMAND)].map(([, line = '']) => line);
      // The lab is a separate program.
      assert.deepEqual(
        lines.filter((line) => !/^lab\b/.test(line) && !exists(line)),
        [],
      );
    });
});

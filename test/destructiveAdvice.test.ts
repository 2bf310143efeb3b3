import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(__dirname, '..');
const WITH_EVIDENCE = 'operations/src/runtime/findings/destructive.ts';

interface Rule {
  words: RegExp;
  /** The other files that may have these words, by the reason why they need no evidence. */
  allowed: Record<string, RegExp>;
}

const RULES: Record<string, Rule> = {
  'a new VM': {
    words: /(?<![\w-])--replace\b|--strategy replace/,
    allowed: {
      'they define the flag, or repeat it for a run that has it':
        /^config\/planner\/|^driver\/(cli\/(options|examples)|rollout\/commands\/\w+)\.ts$|\/(remedy|ownSystemDisk)\.ts$/,
      'the owner has made a change that only a new VM completes':
        /\/(vmGuards?|ownedDisk|bootGuard|editsForNextVm|kernelArguments|nicNames|manualChanges|apiServerDowngrade|commands\/restoreDisk)\.ts$/,
      'it is a table of the manual': /\/drift\/actions\.ts$/,
    },
  },
  'the deletion of a VM': {
    words: /qm destroy|'qm',\s*'destroy'/,
    allowed: {
      'the owner has asked what can be deleted': /^driver\/features\/(destroy|orphans)\//,
      'that VM has no data': /\/(template|strandedDisks)\.ts$/,
    },
  },
  'the deletion of the cluster': {
    words: /proxOps\(['`]destroy|(?<!\.)command(After)?\([^)]*'destroy'|#rebuild-/,
    allowed: {
      'the owner has begun a destroy or a rebuild':
        /^driver\/(features\/(destroy|rebuild)\/|cli\/(commands\/(destroy|rebuild)|situation\/read)\.ts$)|\/teardown\.ts$/,
      'the owner has asked for an older release': /\/apiServerDowngrade\.ts$/,
    },
  },
  'a disk from a backup': {
    words: /proxOps\(`restore-disk|command(After)?\([^)]*'restore-disk'/,
    allowed: {
      'the owner has deleted, restored or stranded that disk in Proxmox':
        /^driver\/plan\/(drift\/(clones|disks|vmState)|rules\/strandedDisks)\.ts$/,
    },
  },
};

describe('advice that destroys', () => {
  const sources = globSync('{components,config,driver,operations/src,policies}/**/*.ts', {
    cwd: ROOT,
    exclude: ['**/node_modules'],
  }).map((file) => ({ file, code: readFileSync(join(ROOT, file), 'utf8').replaceAll(/^\s*(\/\/|\/?\*).*$/gm, '') }));

  for (const [what, { words, allowed }] of Object.entries(RULES))
    it(`is worded only with its evidence: ${what}`, () => {
      const files = sources.filter(({ code }) => words.test(code)).map(({ file }) => file);
      const others = files.filter((file) => !Object.values(allowed).some((paths) => paths.test(file)));
      assert.deepEqual(others, [WITH_EVIDENCE], `Use a function of ${WITH_EVIDENCE}.`);
    });
});

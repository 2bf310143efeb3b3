import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Plan } from '../../../driver/run/results';
import type { EngineLab } from '../../support/engine-lab';
import { operations, setFiles, writeProgram } from '../../support/owners-program';
import { REPOSITORY } from '../../support/stack-files';
import { resourcesOf } from '../../support/state-secrets';
import { atTerminal } from '../../support/terminal';

const PROTECT_ALL = `require('@pulumi/pulumi').runtime.registerStackTransformation(
  ({ props, opts }) => ({ props, opts: { ...opts, protect: true } }));`;
const BOTH = [/photos \(dynamic resource\) will be deleted/, /notes \(dynamic resource\) will be replaced/];

/** Needs the owner's program with the files photos-1 and notes-1. Leaves only notes-2, and changes no node. */
export function testOwnersEdits(engine: EngineLab): void {
  describe('whose program is edited', () => {
    const protectedEntries = async (): Promise<number> =>
      resourcesOf(await engine.pulumiSucceeds('stack', 'export')).filter(({ protect }) => protect).length;

    it('refuses a transform that protects the cluster, and up clears that option from the state', async () => {
      writeProgram(engine, PROTECT_ALL);
      try {
        assert.match(await engine.exits(2, 'plan'), /transform of your program sets protect/);
        await engine.pulumiSucceeds('up', '--yes', '--skip-preview');
      } finally {
        writeProgram(engine);
      }
      assert.ok((await protectedEntries()) > 1);
      await engine.exits(0, 'up');
      assert.equal(await protectedEntries(), 1, 'the Talos secrets');
    });

    it('names a deletion and a replacement, and makes neither without a confirmation', async () => {
      setFiles(engine, { notes: 'notes-2' });
      const { ownResources, nodes } = JSON.parse(await engine.exits(0, 'plan', '--json')) as Plan;
      assert.deepEqual(
        [ownResources.map(({ action, name }) => `${action} ${name}`).sort(), nodes],
        [['delete photos', 'replace notes'], []],
      );
      const output = await engine.exits(1, 'up');
      for (const text of [...BOTH, /Pass --yes/]) assert.match(output, text);
      assert.deepEqual(operations(engine), []);
    });

    it('does not delete what has left the program since the prompt', async () => {
      setFiles(engine, { notes: 'notes-2' });
      const env = { ...engine.lab.processEnvironment(), ...engine.environment };
      const up = `${process.execPath} ${join(REPOSITORY, 'driver/bin/prox-ops.js')} up`;
      const prompt = { test: (screen) => /Type 'yes': $/.test(screen) && (setFiles(engine, {}), true) } as RegExp;
      const { code, output } = await atTerminal(up, { cwd: engine.project, env }, [[prompt, 'yes']]);
      assert.match(output, /notes \(dynamic resource\) will be replaced[^]*would\s+delete\s+notes/);
      assert.deepEqual([code, operations(engine)], [2, []]);
    });

    it('makes both with --yes', async () => {
      setFiles(engine, { notes: 'notes-2' });
      const output = await engine.exits(0, 'up', '--yes');
      for (const text of BOTH) assert.match(output, text);
      assert.deepEqual(operations(engine), ['create notes-2', 'delete notes-1', 'delete photos-1']);
    });
  });
}

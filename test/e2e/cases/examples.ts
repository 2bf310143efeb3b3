import assert from 'node:assert/strict';
import { copyFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { registered, talosVersions } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { stackIn } from '../../support/installedPackage';
import type { Scripts } from '../../support/script';

interface Project {
  folder: () => string;
  /** Runs a program of its packages. @returns all that it printed. */
  exits: (expected: number, ...command: string[]) => Promise<string>;
}

/**
 * Needs a project from Pulumi's template with the installed package, and one control plane with Talos v1.14.7. Each test continues
 * the one before. Leaves a release that was rolled back, and another program.
 */
export function testExamples(engine: EngineLab, scripts: Scripts, { folder, exits }: Project): void {
  describe("the manual's examples", () => {
    const examples = () => join(folder(), 'node_modules/prox-ops/docs/examples');
    const copy = (name: string, to: string): string => (copyFileSync(join(examples(), name), join(folder(), to)), to);

    it('compile with strict, as CommonJS and as ESM', async () => {
      const files = readdirSync(examples())
        .filter((name) => /(?<!\.test)\.ts$/.test(name))
        .flatMap((name) => ['.cts', '.mts'].map((ending) => copy(name, name.replace('.ts', ending))));
      // The settings of Pulumi's template, which checks the declarations of libraries, too.
      const tsc = ['tsc', '--strict', '--target', 'es2020', '--module'];
      await exits(0, ...tsc, 'nodenext', '--outDir', 'out', ...files);
      await exits(0, ...tsc, 'commonjs', '--noEmit', 'stagingFirst.cts');
      const usage = await engine.runWith({}, process.execPath, join(folder(), 'out/stagingFirst.cjs'));
      assert.match(usage.output, /^Arguments: /);
    });

    it('add a worker, and keep the comments of the stack file', async () => {
      const text = () => readFileSync(stackIn(folder()).stackFile, 'utf8');
      const before = text();
      const health = await scripts.succeeds(`
        const { addWorkers } = await import('./out/workers.mjs');
        await addWorkers(stack, ['baldar']);
        return stack.health({ wait: true });`);
      assert.equal(health.ok, true, health.summary);
      assert.deepEqual(await registered(engine), ['home-ctrl-1', 'worker-baldar']);
      assert.equal(text().replace(/ +worker-baldar:.*\n( {6}.*\n)*/, ''), before);
    });

    it('revert the node after which the check of the script fails', async () => {
      const { result } = await scripts.call(`
        const { rollOrRevert } = await import('./out/checkAndRevert.mjs');
        await stack.release({ talos: 'v1.14.8' });
        let calls = 0;
        await rollOrRevert(stack, async () => ++calls < 2);`);
      assert.match(result.message, /^home-ctrl-1 has failed the check, and was rolled back\..*: worker-baldar$/);
      assert.deepEqual(Object.values(talosVersions(engine)), ['v1.14.7', 'v1.14.7']);
    });

    it("pass the template's tsc as its program", async () => {
      copy('objects.ts', 'index.ts');
      await exits(0, 'tsc', '--noEmit');
    });
  });
}

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runProgram } from '../../tools/process.js';
import { MachineConfigs } from '../support/machine-config';
import { kindsOfNodes, SHIPPED, shippedStack, TALOS_RELEASES } from '../support/shipped-stacks';
import { REPOSITORY } from '../support/stack-files';

/** Go modules with Talos' own library of other minors than that of talosctl, which validates in `npm test`. */
const MODULES = { 'v1.12': 'v1.12.mod', 'v1.14': 'go.mod' };

describe('machine configurations, validated by the library of each Talos minor', () => {
  let machines: MachineConfigs;
  let directory: string;

  before(async () => {
    machines = await MachineConfigs.create();
    directory = mkdtempSync(join(tmpdir(), 'talos-minors-'));
  });

  after(() => {
    rmSync(directory, { recursive: true });
  });

  async function problems(module: string, configurations: string[]): Promise<string> {
    const files = configurations.map((text, index) => {
      const file = join(directory, `${index}.yaml`);
      writeFileSync(file, text);
      return file;
    });
    const cwd = join(REPOSITORY, 'test/talosConfig');
    const { code, stdout, stderr } = await runProgram('go', ['run', `-modfile=${module}`, '.', ...files], { cwd });
    return code === 0 ? '' : `${stdout}${stderr}`;
  }

  for (const [minor, module] of Object.entries(MODULES))
    it(`are valid for Talos ${minor}`, async () => {
      const [talos = ''] = TALOS_RELEASES.filter((release) => release.startsWith(`${minor}.`));
      const configurations: string[] = [];
      for (const file of Object.keys(SHIPPED)) {
        const config = shippedStack(file, talos);
        for (const name of kindsOfNodes(config)) configurations.push(await machines.of(config, name));
      }
      assert.equal(await problems(module, configurations), '');
      const wrong = configurations.map((text) => text.replace('type: controlplane', 'type: worker'));
      assert.match(await problems(module, wrong), /only allowed on control plane machines/);
    });
});

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { routeOf } from '../../config/machines/aroundRenderer';
import { TESTED_TALOS } from '../../config/releases/versions';
import { describePart, newParts } from '../../operations/src/talosForm/newParts';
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

describe('the names and values in the schema of the newest tested Talos', () => {
  it('are not taken for misspellings of older ones', async () => {
    const cwd = join(REPOSITORY, 'test/talosConfig');
    const { stdout } = await runProgram(
      'go',
      ['mod', 'download', '-json', 'github.com/siderolabs/talos/pkg/machinery'],
      {
        cwd,
      },
    );
    const { Dir, Version } = JSON.parse(stdout);
    assert.ok(Version.startsWith(`v${TESTED_TALOS}.`), Version);
    const { $defs, oneOf } = JSON.parse(readFileSync(join(Dir, 'config/schemas/config.schema.json'), 'utf8'));
    /** One value for each field, and for each value of an enumeration. */
    const samples = (part: { $ref?: string }): unknown[] => {
      const { properties = {}, items, enum: values } = $defs[part.$ref?.split('/').at(-1) ?? ''] ?? part;
      const fields = Object.entries(properties).flatMap(([key, one]) =>
        samples(one as object).map((value) => ({ [key]: value })),
      );
      return items ? samples(items).map((entry) => [entry]) : (values ?? (fields.length > 0 ? fields : [true]));
    };
    const parts = (oneOf as object[]).flatMap((root) => {
      const all = samples(root) as Record<string, unknown>[];
      const header = all.find((one) => 'kind' in one);
      return all.map((one) => ({ ...header, ...one })).flatMap((one) => newParts(one).map((part) => ({ part, one })));
    });
    const named = (route: string) =>
      parts.filter(({ part }) => routeOf(part, Version) === route).map(({ part, one }) => describePart(part, one));
    assert.deepEqual(named('refused'), []);
    assert.ok(named('to the node').includes('filesystem.type: btrfs of UserVolumeConfig'));
  });
});

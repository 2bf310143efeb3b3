// Writes operations/src/talosForm/rendererSchema.json from the library of the pinned talosctl, which Go compiles first:
//   npx tsx test/generators/rendererSchema.ts
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../support/stack-files';

/** The routing tables have more, and are numbers. */
const MOST_VALUES = 100;

const go = (...args: string[]): string =>
  execFileSync('go', args, { cwd: join(REPOSITORY, 'tools/talosctl'), encoding: 'utf8', timeout: 1_200_000 });

const { Dir } = JSON.parse(go('mod', 'download', '-json', 'github.com/siderolabs/talos/pkg/machinery'));
// The registry of kinds is private, so each text that looks like a kind is tried.
const kinds = readdirSync(join(Dir, 'config/types'), { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.go'))
  .flatMap(
    (file) => readFileSync(join(Dir, 'config/types', file), 'utf8').match(/(?<= = ")[A-Z]\w+Config(?=")/g) ?? [],
  );
const printed = go('run', join(REPOSITORY, 'test/talosConfig/fields/main.go'), ...new Set(kinds));

const { types, values } = JSON.parse(printed) as { types: object; values: Record<string, string[]> };
const settings = Object.entries(types).filter(([path]) => !/^[A-Z]\w+\.(apiVersion|kind)$/.test(path));
const enumerations = Object.entries(values).filter(([, all]) => all.length <= MOST_VALUES);
const schema = {
  types: Object.fromEntries(settings),
  values: Object.fromEntries(enumerations.map(([path, all]) => [path, all.join(' ')])),
};
writeFileSync(
  join(REPOSITORY, 'operations/src/talosForm/rendererSchema.json'),
  `${JSON.stringify(schema, undefined, 2)}\n`,
);

import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { typedSurface } from './types';

/** All that a release has ever offered to other programs, an entry a line. */
export const LIST = join(__dirname, 'surface.txt');

export function listed(): string[] {
  return readFileSync(LIST, 'utf8').split('\n').filter(Boolean);
}

/** The public surface of a compiled checkout, of this release or an earlier one. */
export function surfaceOf(checkout: string): Set<string> {
  const node = (...args: string[]) => execFileSync(process.execPath, args, { cwd: checkout, encoding: 'utf8' });
  const proxOps = (...args: string[]) => node('driver/bin/prox-ops.js', ...args);
  const code = sources(checkout, 'components', 'config', 'driver', 'lifecycle', 'operations/src', 'policies', 'tools');
  const found = (kind: string, text: string, pattern: RegExp) =>
    [...text.matchAll(pattern)].map(([, name]) => `${kind} ${name}`);
  return new Set([
    ...node(join(__dirname, 'commands.js')).trim().split('\n'),
    ...found('exit code', proxOps('--help'), /^ {2}(\d+) /gm),
    ...['stack', 'versions'].flatMap((file) => keys(JSON.parse(proxOps('config', 'schema', file)), `key ${file} `)),
    ...found('variable', code, /(?:'|\$\{|\benv\w*\.)((?:PROX_OPS|ROLL|TALOS|PROXMOX_VE)_[A-Z_]+)/g),
    ...found('metric', code.replaceAll(/\bone\('/g, "'prox_ops_run_"), /'(prox_ops_\w+)'/g),
    ...found('policy', sources(checkout, 'policies'), /(?:Policy(?:<.*>)?\(\s*|\bname: )'(\w+-[\w-]+)'/g),
    ...typedSurface(checkout),
  ]);
}

function sources(checkout: string, ...folders: string[]): string {
  return folders
    .map((folder) => join(checkout, folder))
    .filter((folder) => existsSync(folder))
    .flatMap((folder) => readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)))
    .filter((file) => file.endsWith('.ts'))
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n');
}

interface Schema {
  properties?: Record<string, Schema>;
  additionalProperties?: Schema;
  items?: Schema;
  anyOf?: Schema[];
  oneOf?: Schema[];
  enum?: string[];
}

function keys(schema: Schema | undefined, path: string): string[] {
  if (!schema) return [];
  const { properties = {}, anyOf = [], oneOf = [] } = schema;
  return [
    ...(schema.enum ?? []).map((value) => `${path} = ${value}`),
    ...[...anyOf, ...oneOf].flatMap((one) => keys(one, path)),
    ...keys(schema.items, `${path}[]`),
    ...keys(schema.additionalProperties, `${path}.*`),
    ...Object.entries(properties).flatMap(([key, inner]) => [`${path}.${key}`, ...keys(inner, `${path}.${key}`)]),
  ];
}

/** The index of `operations` gets no new names. */
export const isFrozen = (entry: string) => entry.startsWith('export @prox-ops/operations ');

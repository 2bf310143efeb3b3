import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { mapValues } from 'es-toolkit/object/mapValues';
import { mapping, type Mapping } from '@prox-ops/operations/runtime/values';
import { CommandError } from '../../run/exit';
import { savedYaml } from '../../stack/savedFile';
import { secrets } from '../../run/secretFilter';

export interface CredentialOptions {
  kubeconfig?: string;
  context?: string;
  talosconfig?: string;
  talosContext?: string;
}

/** The text of a configuration file, with the chosen context as its current one. A secret. */
export interface Credential {
  context: string;
  text: string;
}

type Entry = { name?: string } & Partial<Record<'cluster' | 'user' | 'context', Mapping>>;

/** Fields of a cluster or a user with a path, which is relative to their file. */
const PATHS = ['certificate-authority', 'client-certificate', 'client-key', 'tokenFile'];

/** Chooses the context as kubectl does: of the files in KUBECONFIG, the first one with an entry wins. @throws CommandError. */
export function findKubeconfig(options: CredentialOptions, env = process.env): Credential {
  const listed = (env.KUBECONFIG ?? '').split(delimiter).filter(Boolean);
  const usual = listed.length > 0 ? listed : [join(homedir(), '.kube', 'config')];
  const paths = options.kubeconfig === undefined ? usual : [options.kubeconfig];
  const files = paths.filter((path) => existsSync(path)).map((path) => ({ path, fields: readYaml(path) }));
  if (files.length === 0)
    throw new CommandError(
      `There is no kubeconfig at ${paths.join(' or ')}. Pass --kubeconfig FILE, or create one with: talosctl kubeconfig`,
    );
  const entries = (kind: 'cluster' | 'user' | 'context'): Entry[] =>
    files.flatMap(({ path, fields }) =>
      ([fields[`${kind}s`]].flat() as (Entry | null | undefined)[]).flatMap((entry) =>
        entry?.name === undefined ? [] : [{ name: entry.name, [kind]: withFullPaths(entry[kind] ?? {}, path) }],
      ),
    );
  const wanted = options.context ?? files.map(({ fields }) => fields['current-context']).find(Boolean);
  const names = entries('context').map(({ name = '' }) => name);
  const where = files.map(({ path }) => path).join(', ');
  const context = chosen(wanted, names, where, ['kubeconfig', '--context']);
  const own = entries('context').find(({ name }) => name === context);
  const [clusters, users] = (['cluster', 'user'] as const).map((kind) =>
    entries(kind)
      .filter(({ name }) => name === own?.context?.[kind])
      .slice(0, 1),
  );
  if (!URL.canParse(String(clusters?.[0]?.cluster?.['server'])))
    throw new CommandError(`The context ${context} of ${where} has no server. Choose another one with --context.`);
  const document = { apiVersion: 'v1', kind: 'Config', 'current-context': context, contexts: [own], clusters, users };
  return credential(context, document);
}

/** @throws CommandError. */
export function findTalosconfig(options: CredentialOptions, env = process.env): Credential {
  const path = options.talosconfig ?? (env.TALOSCONFIG || join(homedir(), '.talos', 'config'));
  if (!existsSync(path))
    throw new CommandError(`There is no talosconfig at ${path}. Pass --talosconfig FILE, or set TALOSCONFIG.`);
  const { context: current, contexts } = readYaml(path);
  const all = mapping(contexts);
  const context = chosen(options.talosContext ?? current, Object.keys(all), path, ['talosconfig', '--talos-context']);
  return credential(context, { context, contexts: { [context]: all[context] } });
}

function chosen(wanted: unknown, names: string[], file: string, [kind, option]: [string, string]): string {
  if (names.length === 0) throw new CommandError(`${file} is not a ${kind} with a context. Pass --${kind} FILE.`);
  if (typeof wanted === 'string' && names.includes(wanted)) return wanted;
  const problem = typeof wanted === 'string' && wanted !== '' ? `no context ${wanted}` : 'no current context';
  throw new CommandError(`${file} has ${problem}. Choose one with ${option}: ${names.join(', ')}`);
}

function credential(context: string, document: object): Credential {
  const text = JSON.stringify(document);
  secrets.addDocument(text);
  return { context, text };
}

function readYaml(path: string): Mapping {
  return mapping(savedYaml(path, 'a file with credentials').values);
}

function withFullPaths(fields: Mapping, file: string): Mapping {
  return mapValues(fields, (value, key) =>
    PATHS.includes(key) && typeof value === 'string' && value !== '' ? resolve(dirname(file), value) : value,
  );
}

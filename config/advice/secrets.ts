import { resolve } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { withPulumi } from '@prox-ops/operations/runtime/findings/remedy';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { Problem } from '../problem';
import { fileNamedBy, readPatchFile } from '../reading/patchFiles';
import { isSopsText } from '../reading/sops';
import { readTextFile } from '../reading/textFile';
import { isMapping, valueAt, type Mapping } from '../reading/values';
import type { StackConfig } from '../schema';
import { findSecrets, type FoundSecret } from '../values/secrets';

type Path = FoundSecret['at'];

const RISK =
  'in plain text, and anyone who can read the file could use it. If the file was committed, change the secret.';

/**
 * Warnings about secrets in the stack file and in the files that it names. All are read as Git would get them, so this needs
 * no key. Paths start at the top of the stack file. @param settings its `config`, as it is written.
 */
export function secretAdvice(settings: Mapping, { bootstrap = [], cilium }: StackConfig, directory: string): Problem[] {
  const patches = ['prox-ops:talos', 'prox-ops:nodes'].flatMap((key) => patchFilesIn(settings[key], [key]));
  const ofBootstrap = bootstrap.map(({ manifest, values }, index): [string | undefined, Path] => [
    manifest ?? values,
    ['prox-ops:bootstrap', index],
  ]);
  const inFiles = [...new Map([...patches, ...ofBootstrap])].flatMap(([file, at]) => {
    if (file === undefined) return [];
    // A file that cannot be read has its own problem.
    const text = orUndefined(() => readPatchFile(directory, file)) ?? '';
    return inFile(at, file, text, sopsAdvice(file, text));
  });
  return [
    ...findSecrets(settings).map(({ at, what }) => warning(at, 'This value', what, valueAdvice(settings, at))),
    ...inFiles,
    ...(cilium ? inCiliumValues(cilium.values, directory) : []),
  ];
}

function patchFilesIn(value: unknown, at: Path): [file: string, at: Path][] {
  const file = at.includes('patches') ? fileNamedBy(value) : undefined;
  if (file !== undefined) return [[file, at]];
  const entries = isMapping(value) || Array.isArray(value) ? Object.entries<unknown>(value as never) : [];
  return entries.flatMap(([key, inner]) => patchFilesIn(inner, [...at, key]));
}

function inCiliumValues(file: string, directory: string): Problem[] {
  const text = orUndefined(() => readTextFile(resolve(directory, file), 'a readable file', 1)) ?? '';
  const advice =
    'This file cannot be encrypted. Move the secret into a Kubernetes Secret in `cluster.inlineManifests` of an ' +
    `encrypted patch: ${packagePath('docs/patches.md')}#secrets`;
  return inFile(['prox-ops:cilium', 'values'], file, text, advice);
}

function inFile(at: Path, file: string, text: string, advice: string): Problem[] {
  // With a second line, a file of one line is read as YAML, too.
  return findSecrets(`${text}\n#`).map(({ what }) => warning(at, file, what, advice));
}

function warning(at: Path, subject: string, what: string, advice: string): Problem {
  return new Problem(['config', ...at], 'no secret in plain text', what, `${subject} has ${what} ${RISK} ${advice}`);
}

function sopsAdvice(file: string, text: string): string {
  const encrypt = `sops --encrypt --in-place ${shellWord(file)}`;
  return isSopsText(text)
    ? `Encrypt all values. Remove encrypted_regex and similar rules from .sops.yaml, and run: sops --decrypt --in-place ${shellWord(file)} && ${encrypt}`
    : `Encrypt the file, with your key in .sops.yaml: ${encrypt}`;
}

function valueAdvice(settings: Mapping, at: Path): string {
  if (String(at[0]).startsWith('prox-ops:') && !at.includes('patches'))
    return 'Remove the secret, because this key cannot be encrypted.';
  const path = at.map(pulumiStep).join('').slice(1);
  const set = `pulumi config set --secret --path ${shellWord(path)}`;
  const value = String(valueAt(settings, at));
  if (!value.includes('\n')) return `Encrypt the whole value with this command, which asks for it: ${withPulumi(set)}`;
  // Pulumi removes one line end, and a node would take the shorter text for a change.
  const input = value.endsWith('\n') ? 'echo | cat FILE -' : 'cat FILE';
  return `Encrypt the whole value. Save it as FILE outside of the project, and run: ${withPulumi(`${input} | ${set}`)}`;
}

function pulumiStep(key: string | number): string {
  if (typeof key === 'number') return `[${key}]`;
  return /^[\w:-]+$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}

import { existsSync, mkdirSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parseDocument, type Document } from 'yaml';
import { openStack } from '../../engine/project';
import { decryptedOutputs } from '../../engine/stackSecrets';
import { Blocked, CommandError, ExitCode } from '../../run/exit';
import { keepOutOfGit, keepRedirectionOutOfGit } from '../../run/outOfGit';
import { KUBECONFIG, merged, TALOSCONFIG, type ClientConfig } from '../../features/secrets/clientConfig';
import { writeAtomically } from '../../show/report/files';
import { projectFrom, type CommonOptions } from './options';

export interface ClientConfigOptions extends CommonOptions {
  merge?: boolean;
  name?: string;
  overwrite?: boolean;
}

/** `prox-ops kubeconfig [file]`: prints the administrator's kubeconfig, or writes or merges it into a file. */
export const kubeconfigCommand = commandFor(KUBECONFIG);
/** `prox-ops talosconfig [file]`: the same for talosctl. */
export const talosconfigCommand = commandFor(TALOSCONFIG);

function commandFor(kind: ClientConfig) {
  return async (file: string | undefined, options: ClientConfigOptions): Promise<ExitCode> => {
    const text = (await decryptedOutputs(await openStack(projectFrom(options))))[kind.output];
    if (typeof text !== 'string')
      throw new CommandError(`The stack has no ${kind.output} yet. Build the cluster first: npx prox-ops up`);
    const { merge = false, name } = options;
    const printed: Document = parseDocument(text);
    const own = name === undefined ? printed : kind.rename(printed, name);
    if (file === undefined && !merge) {
      keepRedirectionOutOfGit(1);
      process.stdout.write(options.json === true ? `${JSON.stringify(own.toJS(), null, 2)}\n` : own.toString());
    } else save(kind, own, resolve(file ?? kind.defaultFile(process.env)), options);
    return ExitCode.ok;
  };
}

/** Writes the credentials to a file with mode 0600. @throws CommandError if that would lose another cluster. */
export function save(
  kind: ClientConfig,
  own: Document,
  file: string,
  { merge = false, overwrite = false }: ClientConfigOptions,
): void {
  const exists = existsSync(file);
  if (exists && !merge && !overwrite)
    throw new Blocked(
      `${file} already exists. It was not changed. Add --merge to keep its other clusters, or --overwrite to replace it.`,
    );
  const text = exists && merge ? readFileSync(file, 'utf8') : '';
  const result = merged(kind, text, own, { file, overwrite });
  keepOutOfGit(file);
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  // Replaces the file that a link points to, not the link.
  writeAtomically(exists ? realpathSync(file) : file, result, 0o600);
  const client = kind === KUBECONFIG ? 'kubectl' : 'talosctl';
  const context = String(own.get(kind === KUBECONFIG ? 'current-context' : 'context'));
  process.stdout.write(`${file}: ${client} now uses the context ${context}.\n`);
}

import { existsSync, mkdirSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { parseDocument, type Document } from 'yaml';
import { say } from '../../../tools/print';
import { type Project, readableStack } from '../../engine/project/project';
import { isPowerFile, savePowerFile } from '../../features/power/powerFile';
import { validCredentials } from '../../features/secrets/renewal';
import { Blocked, CommandError } from '../../run/exit';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { keepOutOfGit, keepRedirectionOutOfGit } from '../../run/outOfGit';
import { readSavedFile } from '../../stack/savedFile';
import { KUBECONFIG, mergedClientConfig, TALOSCONFIG, type ClientConfig } from '../../features/secrets/clientConfig';
import { projectFrom, type CommonOptions } from './options';

export interface ClientConfigOptions extends CommonOptions {
  merge?: boolean;
  name?: string;
  overwrite?: boolean;
  withToken?: boolean;
}

/** `prox-ops kubeconfig [file]`: prints the administrator's kubeconfig, or writes or merges it into a file. */
export const kubeconfigCommand = commandFor(KUBECONFIG);
/** `prox-ops talosconfig [file]`: the same for talosctl. */
export const talosconfigCommand = commandFor(TALOSCONFIG);

function commandFor(kind: ClientConfig) {
  return async (file: string | undefined, options: ClientConfigOptions): Promise<void> => {
    if (options.withToken === true && file === undefined)
      throw new CommandError(`--with-token needs a file: ${proxOps('talosconfig FILE --with-token')}`);
    const project = projectFrom(options);
    const text = await validCredentials(readableStack(project), kind.output);
    if (typeof text !== 'string')
      throw new CommandError(
        `There is no ${kind.output}, because the cluster is not built yet. To build it: ${proxOps('up')}`,
      );
    const { merge = false, name } = options;
    // A file that is only saved again must not lose its token.
    if (file !== undefined && kind === TALOSCONFIG && !merge && (options.withToken ?? isPowerFile(file)))
      return saveForPower(project, resolve(file), text, options);
    const printed: Document = parseDocument(text);
    const own = name === undefined ? printed : kind.rename(printed, name);
    if (file === undefined && !merge) {
      keepRedirectionOutOfGit(1);
      process.stdout.write(options.json === true ? `${JSON.stringify(own.toJS(), null, 2)}\n` : own.toString());
    } else saveCredentials(kind, own, resolve(file ?? kind.defaultFile(process.env)), options);
  };
}

async function saveForPower(
  project: Project,
  file: string,
  talosconfig: string,
  options: ClientConfigOptions,
): Promise<void> {
  if (existsSync(file) && options.overwrite !== true)
    throw new Blocked(`${file} already exists. Add --overwrite to replace it.`);
  await savePowerFile(project, file, talosconfig);
  say(
    `The credentials for Talos and Proxmox were saved in ${file}. Runs in this folder keep them current.\n` +
      `To stop the cluster with them: ${proxOps(`shutdown --yes --talosconfig ${shellWord(file)}`)}`,
  );
}

/** Writes the credentials to a file with mode 0600. @throws CommandError if that would lose another cluster. */
export function saveCredentials(
  kind: ClientConfig,
  own: Document,
  file: string,
  { merge = false, overwrite = false }: ClientConfigOptions,
): void {
  const exists = existsSync(file);
  if (exists && !merge && !overwrite)
    throw new Blocked(`${file} already exists. Add --merge to keep its other clusters, or --overwrite to replace it.`);
  const text = exists && merge ? readSavedFile(file, `a ${kind.output}`) : '';
  const result = mergedClientConfig(kind, text, own, { file, overwrite });
  keepOutOfGit(file);
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  replaceFile(file, result, { hasSecrets: true });
  say(usageText(kind, own, file));
}

/** A client reads only its default file. */
export function usageText(kind: ClientConfig, own: Document, file: string): string {
  const [client, key] = kind === KUBECONFIG ? ['kubectl', 'current-context'] : ['talosctl', 'context'];
  const context = String(own.get(key));
  if (resolve(file) === resolve(kind.defaultFile(process.env)))
    return `${client} now uses the context ${context}, which was saved in ${file}.`;
  return `The context ${context} was saved in ${file}. To use it: export ${kind.output.toUpperCase()}=${shellWord(file)}`;
}

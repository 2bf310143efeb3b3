import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { ended } from '@prox-ops/operations/runtime/words';
import { stringify } from 'yaml';
import { mapping, valueAt, type Mapping } from '../../../config/reading/values';
import { warn, sayResult } from '../../../tools/print';
import { adopt, Refusal } from '../../features/adopt/adopt';
import { draftFile, draftText, editedDraft, removeDraft, writeDraft } from '../../features/adopt/draft';
import { finishAdoption, finishedText, hasHolds, pendingDeviations } from '../../migrations/finishAdoption';
import { asText } from '../../features/adopt/liveCluster';
import { omniInTalosconfig } from '../../features/adopt/omni';
import { adoptionText, allDifferences } from '../../features/adopt/view';
import { refuseExistingStack, valuesIn, writeAdoption } from '../../features/adopt/write';
import { withStackFileLock } from '../../stack/stackFileLock';
import { namedBackend, requireBackend } from '../../engine/project/backend';
import { enginePrograms } from '../../engine/pulumi/programs';
import { enclosingProject, type Project, projectIn } from '../../engine/project/project';
import { provideTalosctl } from '../../engine/access/talosctl';
import { savedAccess, useSavedAccess } from '../../engine/access/savedAccess';
import { requireOwnership } from '../../engine/project/copies';
import { askAccess } from '../../features/init/access';
import type { Dialog } from '../../features/init/dialog';
import { keychainStep } from '../../features/init/keychain';
import { choosePlace, privateFolderText, privateFolderUndo } from '../../features/init/privateFolder';
import { saveAccess } from '../../features/init/save';
import { projectDirectory, scaffold } from '../../features/init/scaffold';
import { Blocked, CommandError } from '../../run/exit';
import { keepOutOfGit } from '../../run/outOfGit';
import { savedYaml } from '../../stack/savedFile';
import { answerTo, secretFrom } from '../ask';
import type { CommonOptions } from './options';

export interface AdoptCommandOptions extends CommonOptions {
  metal?: string[] | true;
  proxmox?: string;
  tokenFile?: string;
  fingerprint?: string;
  yes?: boolean;
  talosconfig?: string;
  secrets?: string;
  imageFactory?: string;
  linstorUrl?: string;
  dryRun?: boolean;
  overwrite?: boolean;
}

/** `prox-ops adopt`: imports an existing cluster without changing it. */
export async function adoptCommand(options: AdoptCommandOptions): Promise<void> {
  const directory = projectDirectory(options.cwd ?? process.cwd());
  const isNew = enclosingProject(directory) === undefined;
  const project = projectIn(directory, options.stack ?? (isNew ? process.env.PULUMI_STACK || 'home' : undefined));
  const { dryRun = false, json = false, secrets, linstorUrl } = options;
  const isNamed = Boolean(process.env.PULUMI_BACKEND_URL) || (options.stack ?? '').includes('/');
  const hasBackend = isNew ? isNamed : namedBackend(directory) !== undefined;
  if (!dryRun && hasBackend) requireBackend(directory);
  if (!dryRun) requireOwnership(project);
  if (options.overwrite !== true && hasHolds(project)) return finishEarlierAdoption(project, options);
  const overwrite = dryRun || options.overwrite === true || (await refuseExistingStack(project));
  const draft = editedDraft(project);
  if (draft && !json) warn(`continuing from ${draftFile(project)}`);
  const talos = talosAccess(options);
  const proxmox = options.metal === true ? undefined : await proxmoxAccess(project, options);
  const { endpoint: proxmoxEndpoint = '', token: proxmoxToken = '', certificate } = proxmox ?? {};
  const imageFactory = options.imageFactory ?? earlier(project, 'talos', 'imageFactory');
  const savesAccess = !dryRun && !bringsAccess(proxmoxToken, hasBackend);
  const place = savesAccess ? await choosePlace(directory, dialogFor(options)) : undefined;
  await enginePrograms();
  const access = { ...talos, proxmoxEndpoint, proxmoxToken, certificate, secrets, imageFactory, linstorUrl };
  const adoption = await adopt({
    ...access,
    metal: options.metal,
    project,
    draft,
    report: json ? () => undefined : warn,
  }).catch((error: unknown) => {
    if (error instanceof Refusal)
      throw new CommandError(
        `${error.message}\n${offerDraft(project, draft ? undefined : error.draft, options)}`,
        error.exitCode,
      );
    if (error instanceof TalosError || error instanceof ProxmoxError)
      throw new Blocked(
        `The cluster cannot be read: ${ended(error.message)}\nCheck the talosconfig and the API token.`,
      );
    const step = error instanceof Error && error.message.includes('x509') && keychainStep(project, certificate);
    throw step ? new Blocked(step) : error;
  });
  if (secrets !== undefined) keepOutOfGit(secrets);
  const prepare = (): string[] => {
    const files = scaffold(directory);
    if (savesAccess) saveAndUseAccess(project, proxmoxToken, hasBackend, place);
    return files;
  };
  const written = dryRun
    ? []
    : await withStackFileLock(project.stackFile, () =>
        writeAdoption(project, adoption, { overwrite, prepare, undo: privateFolderUndo(directory) }),
      );
  if (!dryRun) removeDraft(project);
  if (savesAccess) warn(privateFolderText(directory));
  const { nodes, creates } = adoption;
  const result = { nodes, templates: [], creates, differences: allDifferences(adoption) };
  sayResult({ json }, result, adoptionText(project, adoption, written));
  if (dryRun && !json) process.stdout.write(`\n${adoption.stackFile}\n`);
}

async function finishEarlierAdoption(
  project: Project,
  { dryRun = false, json = false }: AdoptCommandOptions,
): Promise<void> {
  await provideTalosctl();
  const finished = await finishAdoption(project, dryRun);
  const result = { nodes: finished.nodes, templates: [], creates: [], differences: pendingDeviations(finished) };
  sayResult({ json }, result, finishedText(project, finished, dryRun));
}

/** @param draft undefined if the user has edited one, which stays. @returns what the user can do with it. */
function offerDraft(project: Project, draft: Mapping | undefined, { dryRun, json }: AdoptCommandOptions): string {
  const file = draftFile(project);
  const howTo = `Correct a problem that begins with a key in ${file}, and the others in the cluster. Then run the same command again.`;
  if (!draft) return `${howTo} To start with a new draft, delete that file.`;
  if (dryRun) {
    if (!json) process.stdout.write(`${draftText(draft)}\n`);
    return `Without --dry-run, adopt writes a draft of the stack file to ${file}, and continues from your corrections.`;
  }
  writeDraft(project, draft);
  return `A draft of the stack file was written. ${howTo}`;
}

/** Whether the user's own settings provide the access. Otherwise it is saved, as by `init`. */
function bringsAccess(token: string, hasBackend: boolean): boolean {
  const { env } = process;
  const hasPassphrase = (env.PULUMI_CONFIG_PASSPHRASE ?? env.PULUMI_CONFIG_PASSPHRASE_FILE) !== undefined;
  const isComplete = hasPassphrase && (token === '' || env.PROXMOX_VE_API_TOKEN === token);
  return hasBackend && (isComplete || (hasPassphrase && !env.PULUMI_BACKEND_URL));
}

function saveAndUseAccess(project: Project, token: string, hasBackend: boolean, place: string | undefined): void {
  const isLocal = !hasBackend || existsSync(savedAccess(project.directory, project.stackName).state);
  saveAccess(project, token, isLocal ? undefined : requireBackend(project.directory).url, place);
  useSavedAccess(project.directory, project.stackName);
}

/** A value of the stack file that is replaced. */
function earlier({ stackFile }: Project, section: string, key: string): string | undefined {
  return asText(valueAt(valuesIn(stackFile), ['config', `prox-ops:${section}`, key]));
}

function proxmoxAccess(project: Project, options: AdoptCommandOptions): ReturnType<typeof askAccess> {
  const { tokenFile, fingerprint } = options;
  const given = options.proxmox || process.env.PROXMOX_VE_ENDPOINT || earlier(project, 'proxmox', 'endpoint');
  // As for the Terraform provider, a URL without a port is that of a proxy.
  const proxmox = given?.replace(/^(https:\/\/[\w.-]+)\/?$/, '$1:443');
  const token = tokenFile === undefined ? process.env.PROXMOX_VE_API_TOKEN : secretFrom(tokenFile, '--token-file');
  const ca = earlier(project, 'proxmox', 'certificate');
  return askAccess({ proxmox, ca, ...(token && { token }), ...(fingerprint && { fingerprint }) }, dialogFor(options));
}

function dialogFor({ yes, json }: AdoptCommandOptions): Dialog {
  const interactive = process.stdin.isTTY && !yes && !json;
  return { ask: interactive ? answerTo : () => Promise.resolve(undefined), report: warn, interactive };
}

function talosAccess(options: AdoptCommandOptions): { talosconfig: string; controlPlane: string } {
  const file = options.talosconfig ?? process.env.TALOSCONFIG ?? join(homedir(), '.talos', 'config');
  const config = existsSync(file) ? mapping(savedYaml(file, 'a talosconfig').values) : {};
  const omni = omniInTalosconfig(config);
  if (omni !== undefined) throw new Blocked(omni);
  const controlPlane = asText(valueAt(config, ['contexts', String(config['context']), 'endpoints', 0]));
  if (controlPlane !== undefined) {
    keepOutOfGit(file);
    return { talosconfig: stringify(config, { lineWidth: 0 }), controlPlane };
  }
  throw new CommandError(
    existsSync(file)
      ? `The talosconfig ${file} names no endpoint. To add one: talosctl config endpoint CONTROL_PLANE`
      : `There is no talosconfig at ${file}. Pass that of the cluster with --talosconfig, or set TALOSCONFIG.`,
  );
}

import { existsSync, readFileSync } from 'node:fs';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { parse, parseDocument } from 'yaml';
import { adopt, type Adoption } from '../../adopt/adopt';
import { requireLockableBackend } from '../../engine/backend';
import type { Deployment } from '../../engine/deployment';
import { differencesTable, grouped } from '../../adopt/findings';
import { importState } from '../../engine/pulumiCli';
import { UNFINISHED } from '../../adopt/stackDocument';
import { CommandError, ExitCode } from '../../run/exit';
import { enclosingProject, openStack, type Project, projectIn } from '../../engine/project';
import { useSavedAccess } from '../../engine/savedAccess';
import { saveAccess } from '../../init/save';
import { projectDirectory, scaffold } from '../../init/scaffold';
import type { CommonOptions } from './options';

export interface AdoptCommandOptions extends CommonOptions {
  proxmox?: string;
  talosconfig?: string;
  secrets?: string;
  imageFactory?: string;
  linstorUrl?: string;
  dryRun?: boolean;
  overwrite?: boolean;
}

/** `prox-ops adopt`: imports an existing cluster without changing it. */
export async function adoptCommand(options: AdoptCommandOptions): Promise<ExitCode> {
  const directory = projectDirectory(options.cwd ?? process.cwd());
  const isNew = enclosingProject(directory) === undefined;
  const project = projectIn(directory, options.stack ?? (isNew ? process.env.PULUMI_STACK || 'home' : undefined));
  if (options.dryRun !== true && (!isNew || process.env.PULUMI_BACKEND_URL)) requireLockableBackend(directory);
  const overwriteState = checkStackFileIsOurs(project, options);
  const json = options.json === true;
  const access = accessFrom(options);
  const adoption = await adopt({ ...access, project, report: json ? () => undefined : report });
  if (options.dryRun !== true) {
    if (isNew) makeProject(project, access.proxmoxToken);
    await write(project, adoption, overwriteState);
  }
  const { findings, nodes, templates, creates } = adoption;
  process.stdout.write(
    json
      ? `${JSON.stringify({ nodes, templates, creates, differences: findings.differences }, null, 2)}\n`
      : adoptionText(project, adoption, options),
  );
  return ExitCode.ok;
}

/** As after `init`, the state is in the project, unless the user has named a backend. */
function makeProject(project: Project, proxmoxToken: string): void {
  const written = scaffold(project.directory);
  if (process.env.PULUMI_BACKEND_URL === undefined) {
    saveAccess(project, proxmoxToken);
    useSavedAccess(project.directory, project.stackName);
    written.push(`and the credentials in .prox-ops/stacks/${project.stackName}`);
  }
  report(`New project: ${written.join(', ')}.`);
}

function report(line: string): void {
  process.stderr.write(`${line}\n`);
}

/** @returns whether the stack's state may be replaced. @throws CommandError if a person wrote the stack file. */
function checkStackFileIsOurs({ stackFile }: Project, { overwrite, dryRun }: AdoptCommandOptions): boolean {
  if (!existsSync(stackFile)) return overwrite === true;
  const text = readFileSync(stackFile, 'utf8');
  const ours = text.startsWith(`#${UNFINISHED}`) || !/^config:/m.test(text);
  if (ours || overwrite === true || dryRun === true) return ours || overwrite === true;
  throw new CommandError(`${stackFile}: already exists. Use --overwrite to replace it and the stack's state.`);
}

function accessFrom(options: AdoptCommandOptions) {
  const problems: string[] = [];
  const endpoint = options.proxmox ?? process.env.PROXMOX_VE_ENDPOINT ?? '';
  if (endpoint === '')
    problems.push('--proxmox or PROXMOX_VE_ENDPOINT: expected the URL of the Proxmox API, found neither');
  const proxmoxToken = process.env.PROXMOX_VE_API_TOKEN ?? '';
  if (proxmoxToken === '') problems.push('PROXMOX_VE_API_TOKEN: expected an API token in the environment, found none');
  const file = options.talosconfig ?? process.env.TALOSCONFIG ?? join(homedir(), '.talos', 'config');
  const talosconfig = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const controlPlane = controlPlaneOf(talosconfig);
  if (controlPlane === undefined)
    problems.push(`--talosconfig or TALOSCONFIG: expected a talosconfig with endpoints, found none in ${file}`);
  if (problems.length > 0) throw new CommandError(`${problems.join('\n')}`);
  return {
    proxmoxEndpoint: endpoint.replace(/\/$/, ''),
    proxmoxToken,
    talosconfig,
    controlPlane: controlPlane ?? '',
    secrets: options.secrets,
    imageFactory: options.imageFactory,
    linstorUrl: options.linstorUrl,
  };
}

function controlPlaneOf(talosconfig: string): string | undefined {
  const config = (parse(talosconfig) ?? {}) as {
    context?: string;
    contexts?: Record<string, { endpoints?: string[] }>;
  };
  return config.contexts?.[config.context ?? '']?.endpoints?.[0];
}

/**
 * Writes the stack file with a marker, then the state, then removes the marker. After an interruption the marker allows
 * the next run to overwrite both.
 */
async function write(project: Project, adoption: Adoption, overwriteState: boolean): Promise<void> {
  const { stackName, stackFile } = project;
  const marked = `#${UNFINISHED}\n${adoption.stackFile}`;
  await replaceFile(stackFile, withSecretsProvider(marked, await encryptionSettings(stackFile)));
  const stack = await openStack(project, true);
  const empty: Deployment = await stack.exportStack();
  if ((empty.deployment.resources ?? []).length > 0 && !overwriteState)
    throw new CommandError(`Stack '${stackName}' already has resources in its state. Use --overwrite to replace them.`);
  const { resources } = adoption.deployment.deployment;
  const state = { ...empty, deployment: { ...empty.deployment, resources } };
  delete (state.deployment as { pending_operations?: unknown }).pending_operations;
  await importState(stack, state);
  await replaceFile(stackFile, withSecretsProvider(adoption.stackFile, await encryptionSettings(stackFile)));
}

/** The Pulumi CLI stores in the stack file how the stack's secrets are encrypted. */
async function encryptionSettings(stackFile: string): Promise<Record<string, unknown>> {
  if (!existsSync(stackFile)) return {};
  const found = Object.entries((parse(await readFile(stackFile, 'utf8')) ?? {}) as Record<string, unknown>);
  return Object.fromEntries(found.filter(([key]) => key !== 'config'));
}

function withSecretsProvider(text: string, others: Record<string, unknown>): string {
  const document = parseDocument(text);
  for (const [key, value] of Object.entries(others)) document.set(key, value);
  return document.toString({ lineWidth: 0 });
}

/** Replaces a file atomically. */
async function replaceFile(path: string, text: string): Promise<void> {
  await writeFile(`${path}.new`, text);
  await rename(`${path}.new`, path);
}

function adoptionText({ stackFile, stackName }: Project, adoption: Adoption, { dryRun }: AdoptCommandOptions): string {
  const { findings, nodes, templates, creates } = adoption;
  const lines = [
    `${nodes.length} nodes and ${templates.length} templates: the first preview shows no replacement, restart or change.`,
  ];
  const count = grouped(findings.differences).length;
  if (count > 0) lines.push(`${count} difference(s), none of them changed:`, differencesTable(findings.differences));
  if (creates.length > 0) lines.push(`The first update will create: ${creates.join(', ')}.`);
  if (dryRun === true) lines.push(`Nothing was written. ${stackFile} would be:`, '', adoption.stackFile);
  else
    lines.push(
      `Written: ${stackFile} and the state of stack ${stackName}. Next: prox-ops up, which changes no machine`,
    );
  return `${lines.join('\n')}\n`;
}

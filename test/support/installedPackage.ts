import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { parse, parseDocument } from 'yaml';
import { SHORT_WATCH } from '../../lab/inventory/project';
import { readPage } from './manual';
import { pathWithNpm } from './nodePrograms';
import { REPOSITORY } from './stack-files';

/** The variables that the lab sets for its users, and a new user does not have. */
export const STATE = ['PULUMI_STACK', 'PULUMI_BACKEND_URL', 'PULUMI_CONFIG_PASSPHRASE_FILE'];
export const PROXMOX = ['PROXMOX_VE_ENDPOINT', 'PROXMOX_VE_API_TOKEN', 'SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS'];

const QUICK = { npm_config_prefer_offline: 'true', npm_config_audit: 'false' };

/** Not in the lab's environment: with Pulumi on PATH, install scripts of the providers download their plugins. */
export async function npmIn(cwd: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, ...QUICK, npm_config_allow_git: 'all' };
  return (await promisify(execFile)('npm', args, { cwd, env })).stdout.trim();
}

/** Runs lines of a shell with this version of npm, and its defaults for what it may install. */
export async function withNpm(version: string, cwd: string, script: string, variables: object = {}): Promise<string> {
  const inherited = Object.entries(process.env).filter(([name]) => !/^npm_config_allow_/i.test(name));
  const env = { ...Object.fromEntries(inherited), ...QUICK, PATH: pathWithNpm(version), ...variables };
  return (await promisify(execFile)('sh', ['-ec', script], { cwd, env })).stdout.trim();
}

/** Installs prox-ops in an empty folder; by default, the packed checkout. */
export async function installPackage(folder: string, source?: string): Promise<void> {
  source ??= `../${await npmIn(folder, 'pack', REPOSITORY, '--silent', '--pack-destination', '..')}`;
  await npmIn(folder, 'init', '--yes');
  await npmIn(folder, 'install', source, '--engine-strict');
}

/** The stack that `init` has created in the folder. */
export function stackIn(folder: string): { stackFile: string } {
  return { stackFile: join(folder, 'Pulumi.home.yaml') };
}

/** Edits the stack file as the tutorial does, and shortens the watch times. */
export function addDataDisk(folder: string, rollout: Record<string, unknown> = {}): void {
  const file = stackIn(folder).stackFile;
  const tutorial = parse(/```yaml\n([^`]+)/.exec(readPage('tutorial.md'))![1]!);
  const stack = parseDocument(readFileSync(file, 'utf8'));
  stack.setIn(['config', 'prox-ops:roles', 'worker', 'dataDisk'], tutorial['prox-ops:roles'].worker.dataDisk);
  stack.setIn(['config', 'prox-ops:talos', 'patches'], tutorial['prox-ops:talos'].patches);
  stack.setIn(['config', 'prox-ops:rollout'], { ...SHORT_WATCH, ...rollout });
  writeFileSync(file, stack.toString());
}

import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { parse, parseDocument } from 'yaml';
import { SHORT_WATCH } from '../../lab/inventory/project';
import { readPage } from './manual';
import { REPOSITORY } from './stack-files';

/** The variables that the lab sets for its users, and a new user does not have. */
export const STATE = ['PULUMI_STACK', 'PULUMI_BACKEND_URL', 'PULUMI_CONFIG_PASSPHRASE_FILE'];
export const PROXMOX = ['PROXMOX_VE_ENDPOINT', 'PROXMOX_VE_API_TOKEN', 'SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS'];

/** Installs the packed checkout in an empty folder. PROX_OPS_TEST_PACKAGE names another source, like a Git URL. */
export async function installPackage(folder: string): Promise<void> {
  // Not in the lab's environment: with Pulumi on PATH, install scripts of the providers download their plugins.
  const npm = async (...args: string[]) => (await promisify(execFile)('npm', args, { cwd: folder })).stdout.trim();
  const pack = async () => `../${await npm('pack', REPOSITORY, '--silent', '--pack-destination', '..')}`;
  const source = process.env.PROX_OPS_TEST_PACKAGE ?? (await pack());
  await npm('init', '--yes');
  await npm('install', source, '--engine-strict', '--prefer-offline', '--no-audit');
}

/** Edits the stack file as the tutorial does, and shortens the watch times. */
export function addDataDisk(folder: string, rollout: Record<string, unknown> = {}): void {
  const file = join(folder, 'Pulumi.home.yaml');
  const tutorial = parse(/```yaml\n([^`]+)/.exec(readPage('tutorial.md'))![1]!);
  const stack = parseDocument(readFileSync(file, 'utf8'));
  stack.setIn(['config', 'prox-ops:roles', 'worker', 'dataDisk'], tutorial['prox-ops:roles'].worker.dataDisk);
  stack.setIn(['config', 'prox-ops:talos', 'patches'], tutorial['prox-ops:talos'].patches);
  stack.setIn(['config', 'prox-ops:rollout'], { ...SHORT_WATCH, ...rollout });
  writeFileSync(file, stack.toString());
}

import { resolve } from 'node:path';
import { withSecretPipe } from '@prox-ops/operations/clients/secretPipes';
import type { Stack } from '@pulumi/pulumi/automation';
import { isSopsFile } from '../../../config/reading/sops';
import type { StackConfig } from '../../../config/schema';
import { SECRETS_TYPE } from '../../engine/state/stateEntries';
import { NO_CONSENTS, update } from '../../engine/pulumi/engine';
import { stackConfig } from '../../stack/stackFile';
import { bundleText, type SecretsBundle } from './bundle';
import { readCopy } from './copy';
import { heldSecrets } from './held';

/** Imports the Talos secrets into a state that has none, with an update that changes nothing else. */
export async function importSecrets(
  stack: Stack,
  bundle: SecretsBundle,
  onReconciled: (what: string) => void,
): Promise<void> {
  const targets = await secretsUrns(stack);
  await withSecretPipe(bundleText(bundle), (path) => {
    const run = { instead: { importSecrets: path }, scope: { beforeKubernetes: true } };
    return update(
      stack,
      { targets, run, permissions: {}, ...NO_CONSENTS, message: 'prox-ops secrets import' },
      onReconciled,
    );
  });
}

/** Imports `talos.importSecrets` if sops has encrypted it and the state has no secrets. The program imports a plain file. */
export async function importEncryptedSecrets(
  stack: Stack,
  { talos: { importSecrets: file } }: StackConfig,
  onReconciled: (what: string) => void,
): Promise<void> {
  const { workDir } = stack.workspace;
  if (file === undefined || !isSopsFile(resolve(workDir, file)) || (await heldSecrets(stack))) return;
  await importSecrets(stack, await readCopy(resolve(workDir, file), [], workDir), onReconciled);
}

/** URNs of the secrets and their parent components (components/plannedCluster.ts, talosSecrets.ts). */
async function secretsUrns(stack: Stack): Promise<string[]> {
  const { name: project } = await stack.workspace.projectSettings();
  const { name } = (await stackConfig(stack)).cluster;
  const chain = ['prox-ops:cluster:Cluster', 'prox-ops:talos:TalosSecrets', SECRETS_TYPE];
  return chain.map((_, index) => {
    const types = chain.slice(0, index + 1).join('$');
    return `urn:pulumi:${stack.name}::${project}::${types}::${index === 2 ? `${name}-secrets` : name}`;
  });
}

import { z } from 'zod';
import { plain, type StateEntry } from '../../engine/state/deployment';
import type { ReadableStack } from '../../engine/state/directRead';
import { KUBECONFIG_TYPE, PROXMOX_PROVIDER, SECRETS_TYPE } from '../../engine/state/stateEntries';
import { secrets } from '../../run/secretFilter';
import { bundleOf, bundleText, type SecretsBundle } from './bundle';
import { exportState } from '../../engine/state/stateChange';
import { clusterPart } from '../../engine/state/usersEntries';
import { decryptedConfig } from '../../engine/access/stackSecrets';
import { savedAccess } from '../../../config/run/savedAccess';
import type { Project } from '../../engine/project/project';
import { StackNote } from '../../engine/state/stackNote';

/** The Talos secrets in the stack's state. */
export interface HeldSecrets {
  bundle: SecretsBundle;
  /** When they were created or imported. */
  created?: Date | undefined;
  /** Client certificate of the administrator's talosconfig (PEM in base64). */
  clientCertificate?: string | undefined;
  /** Client certificate of the administrator's kubeconfig (PEM in base64). */
  kubeconfigCertificate?: string | undefined;
  /** When the Proxmox provider got its current token. */
  tokenSince?: Date | undefined;
  /** The file that may have the token, if the stack's secrets do not. */
  tokenFile?: string | undefined;
  /** Whether Pulumi protects the resource from deletion. */
  protected: boolean;
}

/** The outputs of the Talos secrets and of the kubeconfig. */
interface Outputs {
  machineSecrets?: Parameters<typeof bundleOf>[0];
  clientConfiguration?: { clientCertificate?: string };
  kubernetesClientConfiguration?: { clientCertificate?: string };
}

/** @returns undefined if the state has none. @throws CommandError if the state cannot be read. */
export async function heldSecrets(stack: ReadableStack): Promise<HeldSecrets | undefined> {
  const entries = (await stateEntries(stack)).filter(({ delete: doomed }) => doomed !== true);
  const entryOf = (wanted: string): StateEntry | undefined => entries.find(({ type }) => type === wanted);
  const outputsOf = (type: string): Outputs => plain(entryOf(type)?.outputs ?? {}) as Outputs;
  const [entry, provider] = [entryOf(SECRETS_TYPE), entryOf(PROXMOX_PROVIDER)];
  const { machineSecrets, clientConfiguration } = outputsOf(SECRETS_TYPE);
  if (!entry || !machineSecrets) return undefined;
  const bundle = bundleOf(machineSecrets);
  secrets.addDocument(bundleText(bundle));
  const isTokenInStack = 'prox-ops:proxmoxToken' in (await decryptedConfig(stack));
  return {
    bundle,
    protected: entry.protect === true,
    created: dateOf(entry.created),
    clientCertificate: clientConfiguration?.clientCertificate,
    kubeconfigCertificate: outputsOf(KUBECONFIG_TYPE).kubernetesClientConfiguration?.clientCertificate,
    // The state has a new modification time for the provider when its endpoint or token changes.
    tokenSince: dateOf(provider?.modified ?? provider?.created),
    tokenFile: isTokenInStack ? undefined : savedAccess(stack.workspace.workDir, stack.name).token,
  };
}

function dateOf(time: unknown): Date | undefined {
  return typeof time === 'string' ? new Date(time) : undefined;
}

/** The cluster's resources in the state. Contains secrets in plain text, which must not be logged. */
export async function stateEntries(stack: ReadableStack): Promise<StateEntry[]> {
  return clusterPart(await exportState(stack)).deployment.resources ?? [];
}

/** The certificates of the CAs that Kubernetes had before a rotation: PEM in base64. An etcd snapshot names its own. */
export function formerCas(project: Pick<Project, 'directory' | 'stackName'>): StackNote<string[]> {
  return new StackNote(project, 'former-authorities', z.array(z.string()));
}

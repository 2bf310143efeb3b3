import type { Stack } from '@pulumi/pulumi/automation';
import { plain, type Deployment, type StateEntry } from '../../engine/deployment';
import { KUBECONFIG_TYPE, PROXMOX_PROVIDER, SECRETS_TYPE } from '../../engine/stateEntries';
import { secrets } from '../../run/secretFilter';
import { bundleOf, bundleText, type SecretsBundle } from './bundle';
import { exportState } from '../../engine/stateChange';
import { decryptedConfig } from '../../engine/stackSecrets';

/** The Talos secrets in the stack's state. */
export interface HeldSecrets {
  urn: string;
  bundle: SecretsBundle;
  /** When they were created or imported. */
  created?: Date;
  /** Client certificate of the administrator's talosconfig (PEM in base64). */
  clientCertificate?: string;
  /** Client certificate of the administrator's kubeconfig (PEM in base64). */
  kubeconfigCertificate?: string;
  /** When the Proxmox provider got its current token. */
  tokenSince?: Date;
  /** The file that may have the token, if the stack's secrets do not. */
  tokenFile?: string;
  /** Whether Pulumi protects the resource from deletion. */
  protected: boolean;
}

/** @returns undefined if the state has none. @throws CommandError if the state cannot be read. */
export async function heldSecrets(stack: Stack): Promise<HeldSecrets | undefined> {
  const entries = (await stateEntries(stack)).filter(({ delete: doomed }) => doomed !== true);
  const entry = entries.find(({ type }) => type === SECRETS_TYPE);
  if (!entry) return undefined;
  const outputs = plain(entry.outputs ?? {}) as {
    machineSecrets?: Parameters<typeof bundleOf>[0];
    clientConfiguration?: { clientCertificate?: string };
  };
  if (!outputs.machineSecrets) return undefined;
  const bundle = bundleOf(outputs.machineSecrets);
  secrets.addDocument(bundleText(bundle));
  const { created } = entry;
  const certificate = outputs.clientConfiguration?.clientCertificate;
  return {
    urn: entry.urn,
    bundle,
    protected: entry.protect === true,
    ...(typeof created === 'string' && { created: new Date(created) }),
    ...(certificate !== undefined && { clientCertificate: certificate }),
    ...kubeconfigOf(entries),
    ...tokenOf(entries),
    ...(!('prox-ops:proxmoxToken' in (await decryptedConfig(stack))) && {
      tokenFile: `.prox-ops/stacks/${stack.name}/proxmox-token`,
    }),
  };
}

function kubeconfigOf(entries: StateEntry[]): Pick<HeldSecrets, 'kubeconfigCertificate'> {
  const entry = entries.find(({ type }) => type === KUBECONFIG_TYPE);
  const outputs = plain(entry?.outputs ?? {}) as { kubernetesClientConfiguration?: { clientCertificate?: string } };
  const certificate = outputs.kubernetesClientConfiguration?.clientCertificate;
  return certificate === undefined ? {} : { kubeconfigCertificate: certificate };
}

/** The state has a new modification time for the provider when its endpoint or token changes. */
function tokenOf(entries: StateEntry[]): Pick<HeldSecrets, 'tokenSince'> {
  const provider = entries.find(({ type }) => type === PROXMOX_PROVIDER);
  const since = provider?.modified ?? provider?.created;
  return typeof since === 'string' ? { tokenSince: new Date(since) } : {};
}

/** Every resource of the state. Contains secrets in plain text, which must not be logged. */
export async function stateEntries(stack: Stack): Promise<StateEntry[]> {
  const exported: Deployment = await exportState(stack);
  return exported.deployment.resources ?? [];
}

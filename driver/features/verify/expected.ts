import type { ClusterAccess } from '@prox-ops/operations/runtime/contract';
import type { ExpectedCluster, HeldCertificate } from '@prox-ops/operations/verify/expected';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { kubeconfigClient, talosClient } from '../../engine/stateEntries';
import { extensionsOf } from '../../../config/nodes/variants';

/**
 * The cluster that the stack file describes, with the certificates from the state.
 * @param schematics ids in the state by variant. @param snapshotDirectory an absolute path.
 */
export function expectedCluster(
  config: StackConfig,
  access: Pick<ClusterAccess, 'kubeconfig' | 'talosconfig'>,
  schematics: Record<string, string>,
  snapshotDirectory: string,
): ExpectedCluster {
  const { nodes, endpoint } = planCluster(config);
  const { certificates, authorities } = credentials(access);
  return {
    nodes: nodes.map((node) => {
      // An adopted machine keeps the image that it was found with, and an own image has no schematic.
      const schematic = node.found || node.installer !== undefined ? undefined : schematics[node.variant];
      return {
        ...node,
        extensions: extensionsOf(config, node.variant),
        ...(schematic !== undefined && { schematic }),
      };
    }),
    endpoint,
    snapshotDirectory,
    backupDataDisks: config.proxmox.backupDataDisks,
    certificates,
    authorities,
  };
}

function credentials({ kubeconfig, talosconfig }: Pick<ClusterAccess, 'kubeconfig' | 'talosconfig'>) {
  const { client } = kubeconfigClient(kubeconfig);
  const { caCertificate: ca, clientCertificate: crt } = talosClient(talosconfig);
  const clients = [
    certificateOf("client certificate of the administrator's kubeconfig", client.clientCertificate),
    certificateOf("client certificate of the administrator's talosconfig", crt),
    certificateOf('Kubernetes CA', client.caCertificate),
    certificateOf('Talos CA', ca),
  ];
  const authorities = { kubernetes: pem(client.caCertificate), talos: pem(ca) };
  return { certificates: clients.flat(), authorities };
}

/** Empty if the user has no client certificate, because a kubeconfig may use a token instead. */
function certificateOf(what: string, base64: string | undefined): HeldCertificate[] {
  return !base64 ? [] : [{ what, pem: pem(base64) }];
}

function pem(base64 = ''): string {
  return Buffer.from(base64, 'base64').toString('utf8');
}

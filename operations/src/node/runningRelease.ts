import type { Node } from '../clients/kubernetesObjects.js';
import type { Extension } from '../clients/talosOutput.js';
import type { ClusterAccess, NodeTarget, ReleaseTarget } from '../runtime/contract/contract.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { realPorts } from '../step/step.js';

const refusal = refusalsAbout('node');

/** The plain installer of Sidero Labs has none. `verifyTalos` expects the same text after a reboot. */
const NO_SCHEMATIC = '(none)';

/**
 * The release that a machine runs now, as Talos and its kubelet report it. Changes nothing.
 * @param ownInstallers by Talos release, because the machine cannot report them.
 * @throws Refusal when its node is not registered; TalosError when its Talos API
 * does not answer.
 */
export async function runningRelease(
  access: ClusterAccess,
  { name, address }: Pick<NodeTarget, 'name' | 'address'>,
  { clock, deps } = realPorts,
  ownInstallers: Record<string, string | undefined> = {},
): Promise<ReleaseTarget> {
  const { talos, kubernetes } = await deps.connect(access, clock);
  const [version, extensions, node] = await Promise.all([
    talos.version(address),
    talos.extensions(address),
    kubernetes.get<Node>(`/api/v1/nodes/${name}`),
  ]);
  const schematic = ownInstallers[version] ?? reportedSchematic(extensions) ?? NO_SCHEMATIC;
  const kubelet = node?.status?.nodeInfo?.kubeletVersion;
  if (kubelet === undefined)
    throw refusal('node-unhealthy', {
      ...aboutNode(name),
      message: `Kubernetes has no node ${name}. To register it again: ${proxOps('start')}`,
    });
  return { talos: version, kubernetes: kubelet, schematic };
}

/** Talos reports the schematic as the version of an extension named `schematic`. */
export function reportedSchematic(extensions: Extension[]): string | undefined {
  return extensions.find(({ name }) => name === 'schematic')?.version;
}

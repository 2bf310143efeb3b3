import { named } from '@prox-ops/operations/runtime/words';
import { mainDocument } from '@prox-ops/operations/talosForm/mainDocument';
import { textsIn, valueAt } from '../../../config/reading/values';
import type { LiveNode } from './liveCluster';

/** What Talos shows of a node. `inspect` may not be allowed to read all of it. */
export type OmniEvidence = Partial<Pick<LiveNode, 'documents' | 'kernelArgs'> & { links: { name: string }[] }>;

/** Omni's end of the tunnel. */
const OMNI_HOST = /^https:\/\/(\[fdae:41e4:649b:9303:|siderolink[:/])/i;

function signsOf({ documents = [], kernelArgs = [], links = [] }: OmniEvidence): string[] {
  const main = mainDocument(documents);
  const args = [...kernelArgs, ...textsIn(valueAt(main, ['machine', 'install', 'extraKernelArgs']))];
  return [
    documents.some(({ kind }) => kind === 'SideroLinkConfig') && 'a SideroLinkConfig',
    args.some((one) => /(^|\s)siderolink\.api=/.test(one)) && 'the kernel argument siderolink.api',
    // Its argument may come from a boot server, or from an image that no factory has built.
    links.some(({ name }) => name === 'siderolink') && 'the link siderolink',
    OMNI_HOST.test(String(valueAt(main, ['cluster', 'controlPlane', 'endpoint']))) && "Omni's address as the endpoint",
  ].filter((sign) => sign !== false);
}

function obstacle(evidence: string): string {
  return (
    `Omni manages this cluster: ${evidence}. Omni would undo each change of prox-ops, and may reset a node. ` +
    'Stay with Omni, or disconnect the nodes from it first.'
  );
}

/** Undefined if no node is connected to Omni. */
export function omniOnNodes(nodes: (OmniEvidence & { name: string })[]): string | undefined {
  const connected = nodes.filter((node) => signsOf(node).length > 0);
  if (connected.length === 0) return undefined;
  const signs = named([...new Set(connected.flatMap(signsOf))], Infinity);
  return obstacle(`${named(connected.map(({ name }) => name))} ${connected.length === 1 ? 'has' : 'have'} ${signs}`);
}

/** Undefined unless the current context of a talosconfig logs in to Omni. */
export function omniInTalosconfig(talosconfig: unknown): string | undefined {
  const login = valueAt(talosconfig, ['contexts', String(valueAt(talosconfig, ['context'])), 'auth', 'siderov1']);
  return login === undefined ? undefined : obstacle('its talosconfig logs in to Omni');
}

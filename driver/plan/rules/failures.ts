import { findingsAbout, type Finding } from '@prox-ops/operations/runtime/findings/finding';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { failuresOf } from '../../../config/failures/index';
import { repeatedInterfaces } from '../../../config/patches/interfaces';
import type { Certainty } from '../../../config/problem';
import type { StackConfig } from '../../../config/schema';
import type { ReadableStack } from '../../engine/state/directRead';
import { nestedSecrets, type Plaintexts, withPlaintexts } from '../../engine/access/stackSecrets';
import type { StackState } from '../../engine/state/state';
import { isEncrypted } from '../../stack/talosCheck';
import type { PlannedNode } from '../rollPlan';
import { kubernetesIn, type RolloutContext } from '../rolloutContext';
import { meantSecrets } from './runningSecrets';

const { blocker, warning } = findingsAbout('node');

type Known = {
  config: StackConfig;
  state: Pick<StackState, 'joinedNodes' | 'ofNode'>;
  snapshot?: RolloutContext['snapshot'];
};

/** What `config check` names. It blocks where the state and the planned changes make it certain. */
export async function failureFindings(
  stack: ReadableStack,
  { config, state, snapshot }: Known,
  planned: Pick<PlannedNode, 'name' | 'action'>[] = [],
): Promise<Finding[]> {
  const joined = new Set(state.joinedNodes().map(({ name }) => name));
  const replaced = new Set(planned.filter(({ action }) => action === 'replace').map(({ name }) => name));
  const fails: Record<Certainty, (node: string) => boolean> = {
    always: () => true,
    'unless it has booted': (node) => !joined.has(node),
    'on a new disk': (node) => !joined.has(node) || replaced.has(node),
    'in a new cluster': () => true,
    'possibly on a new disk': () => false,
    'possibly in a new cluster': () => false,
    never: () => false,
  };
  const plaintexts: Plaintexts = isEncrypted(config) ? await nestedSecrets(stack) : new Map<string, string>();
  const readable = withPlaintexts(config, plaintexts);
  const live = snapshot && kubernetesIn({ snapshot });
  // The API server of a control plane is at least as new as its kubelet, and the same outside of an upgrade.
  const versions = (live?.nodes ?? []).map(({ metadata, status }) => [metadata.name, status?.nodeInfo?.kubeletVersion]);
  const running = Object.fromEntries(versions.filter(([, version]) => version !== undefined)) as Record<string, string>;
  // The node may still become Ready, so nothing else in a plan would show it.
  const ofNics = repeatedInterfaces(readable).map(({ path, expected, found, message, alsoFor }) =>
    warning('patched-nic', {
      object: alsoFor.length > 0 ? `${path} (also for ${alsoFor.join(', ')})` : path,
      expected,
      found,
      message,
    }),
  );
  const failures = failuresOf(
    readable,
    stack.workspace.workDir,
    live?.cilium,
    running,
    meantSecrets(state, plaintexts),
  );
  const findings = failures.flatMap((failure) => {
    const failing = failure.nodes.filter(fails[failure.certain]);
    if (failure.certain.endsWith('in a new cluster') && joined.size > 0) return [];
    const isOnlyForNew = failure.certain === 'possibly on a new disk';
    const warned = isOnlyForNew ? failure.nodes.filter(fails['on a new disk']) : failure.nodes;
    const [make, nodes] = failing.length > 0 ? [blocker, failing] : [warning, warned];
    if (nodes.length === 0) return [];
    const { path, expected, found, consequence: message, remedy = '' } = failure.about(nodes);
    return make('failing-configuration', { object: path, expected, found, message, next: person(remedy) });
  });
  return [...findings, ...(planned.length > 0 ? ofNics : [])];
}

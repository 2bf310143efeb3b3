import { uniq } from 'es-toolkit/array/uniq';
import { brokenEssentialPods } from '../../../checks/systemPods.js';
import { sentencesOf } from '../../../cluster/check.js';
import { isBroken } from '../../../cluster/nodes.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { howToAccept, proxOps } from '../../../runtime/findings/remedy.js';
import { person } from '../../../runtime/findings/ways.js';
import { waitsForCluster } from '../../../runtime/contract/nodeChange.js';
import type { NodeChange, PreflightRequest } from '../../request.js';
import type { KubernetesState } from '../../snapshot.js';
import type { Diagnosed } from '../../../diagnosis/cause.js';

const { blocker, warning } = findingsAbout('health');

/**
 * A node that boots while the pod network or the control plane is broken may never return, and its release would get the blame.
 * So only a run that may repair them can begin. The first step of each node asks that again.
 */
export function essentialPodFindings(
  { changes, settings, command }: PreflightRequest,
  state: Pick<KubernetesState, 'pods' | 'nodes'>,
  { now, causes }: { now: number; causes: Diagnosed[] },
): Finding[] {
  const at = changes.findIndex((change) => waitsForCluster(change) && change.action !== 'add');
  const first = changes[at];
  // New settings that come first may be the cure.
  const cured = changes.slice(0, at).map(({ name }) => name);
  // The gates block for these, and their way out comes first.
  const diagnosed = causes.flatMap(({ cause: { node, stopsApi } }) => (stopsApi && node !== first?.name ? node : []));
  const broken = brokenEssentialPods(state, now, settings).filter(
    ({ node }) => ![...cured, ...diagnosed].includes(node),
  );
  if (!first || broken.length === 0) return [];
  const nodes = uniq(broken.map(({ node }) => node));
  const object = 'system pods';
  const why = sentencesOf(broken.map(({ problem }) => problem)).join(' ');
  // A cause that several nodes share is not in the first of them, and would meet its new release, too.
  const mayRepair = nodes.includes(first.name) && (nodes.length === 1 || command === 'rollback' || !upgrades(first));
  if (mayRepair || isBroken(state.nodes.find(({ metadata }) => metadata.name === first.name))) {
    const message = `${why} The change of ${first.name} begins anyway, because it may be the repair.`;
    return [warning('health-check-ignored', { object, message })];
  }
  if (!broken.some(({ isLasting }) => isLasting)) {
    const message = `The rollout will wait until the pod network and the control plane work. ${why}`;
    return [warning('health-check-fails', { object, message })];
  }
  const next = person(
    [
      `Fix that first, for example by reverting its last change. To see the logs: ${proxOps(`health ${nodes[0]}`)}`,
      `If its node is at fault, change that node first, for example: ${proxOps(`reboot ${nodes[0]}`)}`,
      `To continue anyway: ${howToAccept(broken.map(({ problem }) => problem.acceptedAs))}`,
    ].join('\n'),
  );
  const message = `No node is changed while the pod network or the control plane is broken, because it might not come back. ${why}`;
  return [blocker('health-check-fails', { object, message, next })];
}

function upgrades({ action, from, release }: NodeChange): boolean {
  return action === 'upgrade' || action === 'kubernetes' || (action === 'replace' && from !== release?.talos);
}

import { missingLinks } from '../node/attachedLinks.js';
import { whyUnusable } from '../node/usable.js';
import { isAcceptedMissing } from '../workloads/accepted.js';
import { missingOf, readServing } from '../workloads/missing.js';
import { servesNothing, type ServedByNode } from '../workloads/served.js';
import { skipped, symptomsText, verdict, type Check } from '../cluster/check.js';
import { etcdOfRound } from '../cluster/etcdCheck.js';
import type { ClusterComparison } from './comparison.js';

/** The checks after a change of nodes that served this: `checks`, that all of it is back, and that the cluster is no worse. */
export function afterChange(
  checks: readonly Check[],
  records: readonly ServedByNode[],
  comparison?: ClusterComparison,
): Check[] {
  const own = checks.map((check) => (check.id === 'nodes' ? withUsableNodes(check, records, comparison) : check));
  return [...own, workloadsCheck(records)].map(withoutAcceptedProblems);
}

function withUsableNodes(check: Check, records: readonly ServedByNode[], comparison?: ClusterComparison): Check {
  const run: Check['run'] = async (ctx) => {
    const result = await check.run(ctx);
    if (result.outcome === 'fail' && result.problems === undefined) return result;
    const unusable = (
      await Promise.all([
        ...records.map((served) => whyUnusable(ctx.session.kubernetes, served)),
        comparison?.problems(ctx, etcdOfRound(ctx)) ?? [],
      ])
    ).flat();
    if (unusable.length === 0) return result;
    const others = result.outcome === 'fail' ? (result.problems ?? []) : [];
    return verdict([...others, ...unusable], 'all nodes Ready and usable', '');
  };
  return { ...check, run };
}

export function workloadsCheck(records: readonly ServedByNode[]): Check {
  return {
    id: 'workloads',
    describe: 'the workloads, devices, networks and CSI drivers that the node served are back',
    how: 'Kubernetes: Pods and their controllers, allocatable of the Node, its CSINode and ResourceSlices; Talos: its links',
    run: async ({ session, view, clock }) => {
      if (records.every(servesNothing)) return skipped('no record of anything to wait for');
      const cluster = await readServing(view, records);
      const links = await Promise.all(records.map((served) => missingLinks(session, served, cluster.nodes)));
      const missing = [...links.flat(), ...missingOf(records, cluster, clock.now())];
      return verdict(missing, 'everything that the node served', 'all are back');
    },
  };
}

function withoutAcceptedProblems(check: Check): Check {
  const run: Check['run'] = async (ctx) => {
    const result = await check.run(ctx);
    if (result.outcome !== 'fail' || result.problems === undefined) return result;
    const left = result.problems.filter(
      ({ acceptedAs, occasional }) => !occasional && !isAcceptedMissing(acceptedAs, ctx.settings),
    );
    if (left.length === result.problems.length) return result;
    return verdict(left, result.expected, `ignored: ${symptomsText(result.problems)}`);
  };
  return { ...check, run };
}

import type { Talos } from '../clients/talos.js';
import { sentencesOf } from '../cluster/check.js';
import type { ClusterView } from '../cluster/view.js';
import type { DiagnosisFacts } from '../diagnosis/facts.js';
import { tryRead, valueOf } from '../runtime/read.js';
import { brokenSystemPods } from './systemPods.js';
import type { Diagnosed } from '../diagnosis/cause.js';

/** A rollout causes one or two elections for each control plane, and needs minutes for each. */
const MANY_ELECTIONS = 5;
/** Milliseconds. */
const LATELY = 5 * 60_000;

/** What is wrong with the cluster and breaks no node, in sentences. The causes say more about their nodes. Never throws. */
export async function readUnwell(
  view: ClusterView,
  { facts: { nodes }, causes }: { facts: DiagnosisFacts; causes: Diagnosed[] },
  now: number,
): Promise<string[]> {
  const busy = nodes.find(({ etcd }) => (valueOf(etcd)?.raftTerm ?? 0) > MANY_ELECTIONS);
  const [broken, elections] = await Promise.all([
    tryRead(async () => brokenSystemPods({ pods: await view.pods(), nodes: await view.nodes() }, now)),
    busy ? recentElections(view.session.talos, busy.member.address, now).catch(() => 0) : 0,
  ]);
  const pods = (valueOf(broken) ?? [])
    .filter(({ isCrashing, isLasting }) => isCrashing || isLasting)
    .filter(({ node }) => !causes.some(({ cause }) => cause.node === node));
  return [
    ...sentencesOf(pods.map(({ problem }) => problem)),
    ...(elections < MANY_ELECTIONS
      ? []
      : [`etcd has elected a leader ${elections} times in the last ${LATELY / 60_000} minutes.`]),
  ];
}

/** The term shows only how many there were. Each member logs when it learns of a new leader. */
async function recentElections(talos: Talos, address: string, now: number): Promise<number> {
  const terms = (await talos.logs(address, 'etcd')).flatMap((line) => {
    const [, time = ''] = /"ts":"([^"]+)"/.exec(line) ?? [];
    const [, term] = /(?:elected leader \w+|changed leader from \w+ to \w+) at term (\d+)/.exec(line) ?? [];
    return term !== undefined && now - Date.parse(time) <= LATELY ? term : [];
  });
  return new Set(terms).size;
}

import type { Talos } from '../../clients/talos.js';
import { valueOf } from '../../runtime/read.js';
import type { DiagnosisFacts } from '../facts.js';
import type { Sign } from './sign.js';

/** A rollout causes one or two elections for each control plane, and needs minutes for each. */
const MANY_ELECTIONS = 5;
const LAST_MINUTES = 5;

/**
 * An etcd that keeps electing breaks no node, so nothing else reads its log. Its term shows only how many elections there ever
 * were. Never throws.
 */
export async function electionSigns(
  talos: Pick<Talos, 'logs'>,
  { nodes }: Pick<DiagnosisFacts, 'nodes'>,
  now: number,
): Promise<Sign[]> {
  const { member } = nodes.find(({ etcd }) => (valueOf(etcd)?.raftTerm ?? 0) > MANY_ELECTIONS) ?? {};
  if (!member) return [];
  const terms = (await talos.logs(member.address, 'etcd').catch(() => [])).flatMap((line) => {
    const [, time = ''] = /"ts":"([^"]+)"/.exec(line) ?? [];
    const [, term] = /(?:elected leader \w+|changed leader from \w+ to \w+) at term (\d+)/.exec(line) ?? [];
    return term !== undefined && now - Date.parse(time) <= LAST_MINUTES * 60_000 ? term : [];
  });
  const { size } = new Set(terms);
  if (size < MANY_ELECTIONS) return [];
  const text = `A leader was elected ${size} times in the last ${LAST_MINUTES} minutes.`;
  return [{ node: member.name, source: 'etcd', at: new Date(now).toISOString(), secondsAgo: 0, text }];
}

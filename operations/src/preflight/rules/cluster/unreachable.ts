import type { Diagnosed } from '../../../diagnosis/cause.js';
import { CORRECT_CREDENTIALS, MAKE_REACHABLE } from '../../../diagnosis/clusterRows.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import type { Read } from '../../../runtime/read.js';
import { person } from '../../../runtime/findings/ways.js';
import { ended, named } from '../../../runtime/words.js';
import type { ClusterSnapshot } from '../../snapshot.js';

const { blocker } = findingsAbout('reachability');

/** One finding for each system of the cluster that the rules could not read. */
export function unreachableFindings(
  { kubernetes, etcd, storageApis = [] }: ClusterSnapshot,
  causes: Diagnosed[],
): Finding[] {
  const unanswered = (object: string, fact: Read<unknown> | undefined): UnreachableSystem[] =>
    fact && 'trouble' in fact ? [{ object, trouble: fact.trouble, isRefused: fact.status === 401 }] : [];
  const [api, members] = [unanswered('the Kubernetes API', kubernetes), unanswered('etcd', etcd)];
  const controllers = storageApis.flatMap(({ api, state }) => unanswered(api, state));
  const outage = causes.find(({ cause }) => cause.stopsApi);
  const causeOf = ({ object }: UnreachableSystem): Diagnosed | undefined =>
    causes.find((one) => one.code === 'unreachable' && one.object === object);
  // If the Kubernetes API is down, the other systems of the cluster are most likely down for the same reason.
  return api.length > 0
    ? withoutAnswer([...api, ...members, ...controllers], outage)
    : [...withoutAnswer(members, outage), ...controllers.flatMap((one) => withoutAnswer([one], causeOf(one)))];
}

interface UnreachableSystem {
  object: string;
  trouble: string;
  isRefused: boolean;
}

/** All with the same message. */
function withoutAnswer(systems: UnreachableSystem[], outage?: Diagnosed): Finding[] {
  const [first, ...others] = systems;
  if (!first) return [];
  const name = first.object.replace(/^the/, 'The');
  const also = others.length > 0 ? ` There is also no answer from ${named(others.map(({ object }) => object))}.` : '';
  const why = outage && outage.code !== 'unreachable' ? ` ${outage.message}` : '';
  const message = `${name} ${first.isRefused ? 'refuses the credentials' : 'does not answer'}, so no node can be changed safely: ${ended(first.trouble)}${also}${why}`;
  const way = outage
    ? { cause: outage.cause, next: outage.next }
    : { next: person(first.isRefused ? CORRECT_CREDENTIALS : MAKE_REACHABLE) };
  return systems.map(({ object, trouble: found }) => blocker('unreachable', { object, found, message, ...way }));
}

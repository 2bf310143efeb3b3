import { type Check, type CheckRound, skipped, symptom, verdict } from '../../cluster/check.js';
import { onError } from '../../runtime/errors.js';
import type { Finding } from '../../runtime/findings/finding.js';
import { counted } from '../../runtime/words.js';
import type { HealthPart } from '../../storage/definition.js';
import { LinstorUnreachable } from './client/client.js';
import { LINSTOR } from './linstor.js';
import { type LinstorView, readView, wantedPlaces } from './placement.js';
import { missingProtection } from './protection.js';
import { diskfulOf, faults, leftToSync, nodeFaults, replicaHasData } from './rules.js';

export async function linstorPart(ctx: CheckRound): Promise<HealthPart | undefined> {
  const { session, excused = [], away } = ctx;
  if (!session.linstor) return undefined;
  const view = await ctx.view.once(readView, session.linstor);
  const { resources, nodes } = view;
  const left = leftToSync(resources);
  return {
    name: `LINSTOR (${counted(nodes.length, 'node')})`,
    problems: [
      ...faults(resources, away).map((text) => ({
        ...symptom(text, `LINSTOR has a faulty replica of ${text}.`),
        left,
      })),
      ...nodeFaults(view, excused).map((text) => symptom(text, `LINSTOR cannot use its ${text}.`)),
      ...missingProtection(view, excused),
    ],
  };
}

export async function linstorPartBeforeDrain(ctx: CheckRound): Promise<HealthPart | undefined> {
  const { linstor } = ctx.session;
  // The storage guard reports a controller that does not answer.
  const view =
    linstor && (await ctx.view.once(readView, linstor).catch(onError([LinstorUnreachable], () => undefined)));
  return view && { name: LINSTOR, problems: missingProtection(view, ctx.excused) };
}

export const replicasCheck: Check = {
  id: 'replicas',
  describe: 'every LINSTOR volume has as many UpToDate replicas as its resource group requires',
  how: 'LINSTOR: /v1/view/resources, compared with place_count in /v1/resource-groups',
  run: async (ctx) => {
    const { linstor } = ctx.session;
    if (!linstor) return skipped('no LINSTOR in this cluster');
    const view = await ctx.view.once(readView, linstor);
    if (view.definitions.length === 0) return skipped('LINSTOR has no volumes');
    const problems = view.definitions.flatMap(({ name }) => replicaProblems(view, name));
    return verdict(problems, 'the place count of each group', counted(view.definitions.length, 'volume'));
  },
};

/** If the required number of replicas is not known, that is a problem, too. */
function replicaProblems(view: LinstorView, name: string): Finding[] {
  const good = diskfulOf(view.resources, name).filter(replicaHasData).length;
  const wanted = wantedPlaces(view, name);
  if (wanted === undefined) {
    const message = `The volume ${name} may lack replicas, because its resource group has no place count.`;
    return [symptom(`${name}: the place count of its resource group is not known`, message)];
  }
  const message = `The volume ${name} has ${good} of ${counted(wanted, 'replica')} UpToDate.`;
  return good < wanted ? [symptom(`${name}: ${good} of ${wanted} replicas UpToDate`, message)] : [];
}

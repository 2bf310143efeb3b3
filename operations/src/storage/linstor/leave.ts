import type { Linstor } from './client.js';
import { holds } from '../../clients/kubernetesObjects.js';
import { missingSection, readEvidence, wrongLinstor } from './evidence.js';
import { readView, type LinstorView } from './placement.js';
import { sameName } from './rules.js';
import { listed, PreconditionFailed } from '../../runtime/errors.js';
import type { Step } from '../../lifecycle/step.js';
import { readNode } from '../../drain/cordon.js';
import { guardedLinstor, reach, reachTimeout } from './guard.js';

export interface LeavingGuard {
  linstor: Linstor;
  view: LinstorView;
}

/**
 * The LINSTOR controller and its state, for the checks before a node is deleted. Undefined when the cluster has no data
 * in LINSTOR or the guard is switched off. @throws PreconditionFailed when Kubernetes shows data in LINSTOR that the
 * stack file or controller does not have.
 */
export async function guardForLeaving(step: Step, patience = reachTimeout(step)): Promise<LeavingGuard | undefined> {
  const linstor = guardedLinstor(step);
  if (!step.settings.linstorGuardEnabled) return undefined;
  const evidence = await readEvidence(step.session.kubernetes);
  if (!linstor) {
    const found = missingSection(evidence);
    if (found === undefined) return undefined;
    const next = 'add a linstor section to the stack file, then npx prox-ops roll';
    throw new PreconditionFailed(
      'a linstor section in the stack file, because this cluster has data in LINSTOR',
      found,
      next,
    );
  }
  const view = await reach(step, patience, () => readView(linstor));
  const wrong = [
    ...wrongLinstor(view, evidence, step.settings.linstorStoragePool),
    ...(await unknownSatellite(step, view, evidence.satellites)),
  ];
  if (wrong.length === 0) return { linstor, view };
  const next =
    'correct linstor in the stack file, or restore the database of the controller. Only if you have given up the data of a ' +
    'PersistentVolume, delete it. Then npx prox-ops roll';
  throw new PreconditionFailed('the LINSTOR controller that holds the data of this cluster', listed(wrong), next);
}

/** A running satellite that LINSTOR does not list may hold data. A dead one was removed with `linstor node lost`. */
async function unknownSatellite(step: Step, { nodes }: LinstorView, satellites: string[]): Promise<string[]> {
  const { name, satellite } = step.node;
  const expected = satellite === true || satellites.includes(name);
  if (!expected || nodes.some((node) => sameName(node.name, name))) return [];
  const node = await readNode(step);
  return node && holds(node, 'Ready') ? [`satellite ${name} is unknown to LINSTOR`] : [];
}

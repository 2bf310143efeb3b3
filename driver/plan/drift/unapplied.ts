import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { compareManifests } from '@prox-ops/operations/manifests/compare';
import { findLeftAlone } from '@prox-ops/operations/manifests/leftAlone';
import { objectsOf } from '@prox-ops/operations/manifests/update';
import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { talosIn } from '../../engine/access/clients';
import { currentSchematicId } from '../../engine/state/schematics';
import type { StackAndState, StackView } from '../../engine/view';
import { editsForNextVm } from '../machines/editsForNextVm';
import { missingArguments } from '../machines/kernelArguments';
import { type ManualChange, unapplied } from './manualChange';
import { liveSchematic, type Sides } from './sides';

/* A machine can have stored everything that the stack file has, and still run something else. */

interface Unapplied {
  /** What a rollout applies. */
  edits: NodeDifference[];
  /** What it does not. */
  findings: ManualChange[];
  /** The nodes about which a request has failed. */
  unread: string[];
}

/**
 * What is true of the whole cluster is reported for one control plane.
 * @param withComponents also compare kube-proxy, flannel and CoreDNS, which a rollout updates after its last node.
 */
export async function findUnapplied(
  view: StackView,
  { config, state }: StackAndState,
  all: Sides[],
  withComponents: boolean,
): Promise<Unapplied> {
  const talos = talosIn(view.stack, state);
  const unread: string[] = [];
  const ask = <T>({ wanted }: Sides, answer: Promise<T[]>): Promise<T[]> =>
    answer.catch((error: unknown) => {
      // `fetch` reports a lost connection as a TypeError with a cause.
      if (error instanceof TypeError && error.cause === undefined) throw error;
      unread.push(wanted.name);
      return [];
    });
  const inService = all.filter(({ isOut }) => !isOut);
  const answering = inService.filter(({ live }) => live.configuration !== undefined && live.isReady);
  const withImage = answering.filter(
    ({ wanted, live }) => liveSchematic(live) === currentSchematicId(config, state, wanted.variant),
  );
  const first = answering.find(({ wanted }) => wanted.role === 'controlplane');
  const isSettled = all.every((one) => (one.wanted.role === 'worker' ? inService : answering).includes(one));
  const [ofKernels, ofObjects, edits] = await Promise.all([
    fewAtOnce(withImage, (sides) => ask(sides, missingArguments(config, talos, sides))),
    first ? ask(first, objectsLeftAlone(view, first)) : [],
    first && withComponents && isSettled ? ask(first, outdatedComponents(view, first)) : [],
  ]);
  const ofVms = inService.flatMap((sides) => editsForNextVm(config, sides));
  return { edits, findings: [...ofKernels.flat(), ...ofVms, ...ofObjects], unread };
}

async function objectsLeftAlone(view: StackView, { wanted, recorded, live }: Sides): Promise<ManualChange[]> {
  const [{ session }, { kubeconfig }] = await Promise.all([view.cluster(), view.access()]);
  const sources = { kubernetes: session.kubernetes, talos: session.talos, objects: () => objectsOf(kubeconfig) };
  const found = await findLeftAlone(sources, recorded.node.address, live.configuration ?? '');
  return found.map(({ object, message, advice }) =>
    unapplied({ node: wanted.name, of: 'node', setting: object }, message, person(advice)),
  );
}

async function outdatedComponents(view: StackView, { wanted: { name: node } }: Sides): Promise<NodeDifference[]> {
  const { session, controlPlanes } = await view.cluster();
  return (await compareManifests(session, controlPlanes))
    .filter(({ state }) => state === 'outdated')
    .map(({ name, runs, wanted }) => {
      const setting = `${runs === wanted ? 'settings' : 'image'} of ${name}`;
      return { node, of: 'configuration', setting, hidesValues: true };
    });
}

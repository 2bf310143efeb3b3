import { describePart, newParts } from '@prox-ops/operations/talosForm/newParts';
import { routeOf } from '../machines/newPartRoutes';
import { isTestedTalos, TESTED_TALOS } from '../releases/versions';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

/** Without these whole documents, a node lacks its data, or cannot read the Secrets in etcd. No new field is essential. */
const ESSENTIAL = /^(KubeEtcdEncryptionConfig|VolumeConfig|LVM|RAIDArray)/;

/** The settings of a newer Talos that a node does not get. */
export function* unreadableDocuments({ node, documents, placeOf }: PatchedMachine): Generator<Problem> {
  const { talos } = node.release;
  for (const document of documents)
    for (const part of newParts(document).filter((one) => routeOf(one, talos) === 'left out'))
      yield leftOut(describePart(part, document), talos, placeOf(JSON.stringify(document['kind'])));
}

function leftOut(found: string, talos: string, at: PropertyKey[]): Problem {
  return new Problem(
    at,
    `a setting that Talos ${talos} reads`,
    found,
    (nodes) =>
      ESSENTIAL.test(found)
        ? `${nodes} would lack the data that ${found} describes, because Talos ${talos} cannot read it.`
        : `${found} has no effect on ${nodes} before Talos v1.14, because ${talos} cannot read it.`,
    { certain: ESSENTIAL.test(found) ? 'always' : 'never', remedy: 'Use Talos v1.14 or newer, or remove it.' },
  );
}

export function untestedTalos({ node: { release } }: PatchedMachine): Problem[] {
  if (isTestedTalos(release.talos)) return [];
  const message = (nodes: string): string =>
    `Talos ${release.talos} may not work on ${nodes}, because prox-ops is tested only up to v${TESTED_TALOS}.`;
  const remedy = 'Look for an update of prox-ops, and keep a backup.';
  return [new Problem(['releases'], 'a tested Talos', release.talos, message, { remedy })];
}

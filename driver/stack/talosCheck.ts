import { onError } from '@prox-ops/operations/runtime/errors';
import { patchLayers } from '../../config/machines/machinePatches';
import { patchPaths } from '../../config/reading/expand';
import { installerImage, planCluster, type NodePlan } from '../../config/plan';
import { Problem } from '../../config/problem';
import type { StackConfig } from '../../config/schema';
import { newSecrets, renderMachine, TalosRefusal } from './renderMachine';

/** Whether a patch has a value that only the program can decrypt. */
export function isEncrypted(patch: object): boolean {
  return /\{"secure":"[^"]*"\}/.test(JSON.stringify(patch));
}

/**
 * Lets talosctl render and validate the machine configurations that have patches, with secrets of no cluster.
 * @returns the first patch of each node that Talos refuses. @throws Error if talosctl does not work.
 */
export async function refusedPatches(config: StackConfig): Promise<Problem[]> {
  const secrets = await newSecrets();
  const { nodes } = planCluster(config);
  const refusalOf = (node: NodePlan, patches: object[]): Promise<string | undefined> =>
    renderMachine(config, node, secrets, patches, { validate: true }).then(
      () => undefined,
      onError([TalosRefusal], ({ message }) => oneLine(message)),
    );
  const paths = patchPaths(config);
  const problems = new Map<string, Problem>();
  for (const node of oneOfEachKind(nodes)) {
    const all = patchLayers(config, node, installerImage(config, 'schematic', node.release.talos, node));
    let layers = all.filter((patch) => !isEncrypted(patch));
    const written = layers.filter((patch) => paths.has(patch));
    const refusal = written.length === 0 ? undefined : await refusalOf(node, layers);
    if (refusal === undefined || problems.has(refusal)) continue;
    // Talos names no patch. It is the last one without which the message changes.
    let at: PropertyKey[] | undefined;
    for (const patch of written.reverse()) {
      layers = layers.filter((other) => other !== patch);
      if ((await refusalOf(node, layers)) === refusal) continue;
      at = paths.get(patch);
      break;
    }
    const expected = `settings that Talos accepts for ${node.name}`;
    problems.set(
      refusal,
      new Problem(
        at ?? ['nodes', node.name],
        expected,
        `this error: ${withHint(refusal)}`,
        `Talos refuses these settings for ${node.name}: ${withHint(refusal)}`,
      ),
    );
  }
  return [...problems.values()];
}

function oneOfEachKind(nodes: NodePlan[]): NodePlan[] {
  const kinds = nodes.map(({ role, variant, release, patches }) => JSON.stringify([role, variant, release, patches]));
  return nodes.filter((_, index) => kinds.indexOf(kinds[index] ?? '') === index);
}

function oneLine(stderr: string): string {
  return stderr
    .replaceAll(/^(generating|WARNING).*|\d+ errors? occurred:|^\s*\* |failed to generate config bundle: /gm, '')
    .replaceAll(/error (parsing|patching|decoding) [^:]*: |line \d+: /g, '')
    .replaceAll(/\s+/g, ' ')
    .trim()
    .slice(0, 400);
}

function withHint(refusal: string): string {
  const collides = /already|both/.test(refusal) && /hostname/i.test(refusal);
  return collides ? `${refusal}. Remove that line, because the name of a node is its hostname` : refusal;
}

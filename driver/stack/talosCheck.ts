import { uniqBy } from 'es-toolkit/array/uniqBy';
import { onError } from '@prox-ops/operations/runtime/errors';
import { toolErrorLine } from '@prox-ops/operations/runtime/processes/toolError';
import { tracedLayers } from '../../config/machines/machinePatches';
import type { OlderLayer } from '../../config/machines/olderLayers';
import { ineffectiveValues } from '../../config/patches/ineffective';
import { adviceOn, nameOfKind, unfilledSettings } from '../../config/patches/placeholders';
import { patchPaths } from '../../config/reading/expand';
import { withoutDecrypted } from '../../config/reading/sops';
import { mapping } from '../../config/reading/values';
import { installerImage, planCluster, type NodePlan } from '../../config/plan';
import { grouped, Problem } from '../../config/problem';
import type { StackConfig } from '../../config/schema';
import { remembered } from '../run/remembered';
import { newSecrets, renderMachine, TalosRefusal } from './renderMachine';

const bundles = new Map<string, Promise<string>>();

/** The same ones for each check, so that nothing is rendered twice. */
const secretsOfNoCluster = (): Promise<string> => remembered(bundles, '', newSecrets);

/** Whether a patch has a value that only the program can decrypt. */
export function isEncrypted(patch: object): boolean {
  return /\{"secure":"[^"]*"\}/.test(JSON.stringify(patch));
}

/**
 * Lets talosctl render and validate the machine configurations that have patches, with secrets of no cluster.
 * @returns a problem for each refusal. @throws Error if talosctl does not work.
 */
export async function refusedPatches(config: StackConfig): Promise<Problem[]> {
  const secrets = await secretsOfNoCluster();
  const { nodes } = planCluster(config);
  const refusalsOf = (node: NodePlan, layers: { patch: object }[]): Promise<string[]> =>
    renderMachine(
      config,
      node,
      secrets,
      layers.map(({ patch }) => patch),
      { validate: true },
    ).then(
      () => [],
      onError([TalosRefusal], ({ message }) => refusalsIn(message)),
    );
  const paths = patchPaths(config);
  const problems = new Map<string, Problem>();
  for (const node of oneOfEachKind(nodes)) {
    let layers = checkedLayers(config, node);
    const own = layers.filter(({ written }) => paths.has(written));
    const refusals = own.length === 0 ? [] : (await refusalsOf(node, layers)).filter((one) => !problems.has(one));
    // Talos names no patch. It is the last one without which a refusal goes.
    const places = new Map<string, OlderLayer>();
    for (const layer of own.reverse()) {
      if (places.size === refusals.length) break;
      layers = layers.filter((other) => other !== layer);
      const left = await refusalsOf(node, layers);
      for (const gone of refusals.filter((one) => !places.has(one) && !left.includes(one))) places.set(gone, layer);
    }
    for (const refusal of refusals) {
      const { written = {}, patch = {} } = places.get(refusal) ?? {};
      const found = withHint(refusal);
      problems.set(
        refusal,
        new Problem(
          paths.get(written) ?? ['nodes', node.name],
          `settings that Talos accepts for ${node.name}`,
          `this error: ${found}`,
          `${placeholderHint(patch)}Talos refuses these settings for ${node.name}: ${found}`,
        ),
      );
    }
  }
  return [...problems.values()];
}

/** The values of patches that the rendered configurations do not have. Call it only if talosctl refuses no patch. */
export async function lostValues(config: StackConfig): Promise<Problem[]> {
  const secrets = await secretsOfNoCluster();
  const paths = patchPaths(config);
  const problems: Problem[] = [];
  for (const node of oneOfEachKind(planCluster(config).nodes)) {
    const layers = checkedLayers(config, node).map(({ patch, written }) => ({ patch, at: paths.get(written) }));
    if (!layers.some(({ at }) => at)) continue;
    const patches = layers.map(({ patch }) => patch);
    problems.push(...ineffectiveValues(layers, await renderMachine(config, node, secrets, patches)));
  }
  return grouped(problems);
}

function checkedLayers(config: StackConfig, node: NodePlan): ReturnType<typeof tracedLayers> {
  const all = tracedLayers(config, node, installerImage(config, 'schematic', node.release.talos, node));
  return all.filter(({ patch }) => !isEncrypted(patch));
}

function oneOfEachKind(nodes: NodePlan[]): NodePlan[] {
  return uniqBy(nodes, ({ role, variant, release, patches }) => JSON.stringify([role, variant, release, patches]));
}

/** talosctl lists several errors with asterisks, below a heading. */
function refusalsIn(stderr: string): string[] {
  const [heading = '', ...listed] = stderr.split(/^\s*\* /m);
  const lines = listed.filter((one) => !/errors? occurred:\s*$/.test(one)).map(oneLine);
  return lines.length > 0 ? [...new Set(lines)] : [oneLine(heading)];
}

function oneLine(stderr: string): string {
  return toolErrorLine(
    stderr
      .replaceAll(/^(generating|WARNING).*|\d+ errors? occurred:|failed to generate config bundle: /gm, '')
      .replaceAll(/error (parsing|patching|decoding) [^:]*: |line \d+: /g, ''),
  );
}

function withHint(refusal: string): string {
  const collides = /already|both/.test(refusal) && /hostname/i.test(refusal);
  return collides ? `${refusal}. Remove that line, because the name of a node is its hostname` : refusal;
}

/** Talos only says that the value has the wrong form. */
function placeholderHint(patch: object): string {
  const [first] = unfilledSettings([mapping(patch)]);
  if (!first) return '';
  return `${withoutDecrypted(first.setting)} has ${nameOfKind(first)}, which prox-ops does not fill in. ${adviceOn(first)} `;
}

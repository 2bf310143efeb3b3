import { uniqBy } from 'es-toolkit/array/uniqBy';
import { onError } from '@prox-ops/operations/runtime/errors';
import { toolErrorLine } from '@prox-ops/operations/runtime/processes/toolError';
import { ended } from '@prox-ops/operations/runtime/words';
import { renderedLayers, tracedLayers } from '../../config/machines/machinePatches';
import type { Layer } from '../../config/machines/olderLayers';
import { advisesNewForm } from '../../config/machines/talosctl';
import { hasDocumentForm } from '../../config/releases/contract';
import { ineffectiveValues } from '../../config/patches/ineffective';
import { adviceOn, nameOfKind, unfilledSettings } from '../../config/patches/placeholders';
import { patchPaths } from '../../config/reading/expand';
import { withoutDecrypted } from '../../config/reading/sops';
import { mapping, type Mapping } from '../../config/reading/values';
import { installerImage, planCluster, type NodePlan } from '../../config/plan';
import { grouped, Problem } from '../../config/problem';
import type { StackConfig } from '../../config/schema';
import { remembered } from '../run/remembered';
import { newSecrets, renderMachine, TalosRefusal, warningsOf } from './renderMachine';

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
  const refusals = await traced(config, (rendering) =>
    rendering.then(warningsOf).then(
      () => [],
      onError([TalosRefusal], ({ message }) => refusalsIn(message)),
    ),
  );
  return refusals.map(({ remark, node, at = ['nodes', node], patch }) => {
    const found = withHint(remark);
    const text = `${placeholderHint(patch)}Talos refuses these settings for ${node}: ${found}`;
    return new Problem(at, `settings that Talos accepts for ${node}`, `this error: ${found}`, text);
  });
}

/** What `talosctl validate` warns of because of a patch of the stack file. Call it only if talosctl refuses no patch. */
export async function talosWarnings(config: StackConfig): Promise<Problem[]> {
  // Without a later patch, an earlier one may be incomplete.
  const warnings = await traced(config, (rendering) =>
    rendering.then(warningsOf).catch(onError([TalosRefusal], () => [])),
  );
  return warnings.flatMap(({ remark, at }) => {
    if (!at || (advisesNewForm(remark) && !hasDocumentForm(config.talos.contract ?? 'v1.13'))) return [];
    const found = withHint(oneLine(remark));
    return new Problem(
      at,
      'settings without a warning of Talos',
      found,
      `Talos warns of these settings: ${ended(found)}`,
    );
  });
}

/** Something that talosctl says about the configuration of a node, and the patch that causes it. */
interface Remark {
  remark: string;
  node: string;
  /** Undefined if talosctl says it also without the patches of the stack file. */
  at: PropertyKey[] | undefined;
  patch: Mapping;
}

/** Talos names no patch. It is the last one without which a remark goes. */
async function traced(
  config: StackConfig,
  remarksOn: (rendering: Promise<string>) => Promise<string[]>,
): Promise<Remark[]> {
  const secrets = await secretsOfNoCluster();
  const paths = patchPaths(config);
  const remarks = new Map<string, Remark>();
  for (const node of oneOfEachKind(planCluster(config).nodes)) {
    const remarksFor = (layers: Layer[]): Promise<string[]> =>
      remarksOn(
        renderMachine(
          config,
          node,
          secrets,
          layers.map(({ patch }) => patch),
        ),
      );
    let layers = checked(renderedLayers, config, node);
    const own = layers.filter(({ written }) => paths.has(written));
    const open = new Set(own.length === 0 ? [] : await remarksFor(layers)).difference(remarks);
    for (const remark of open) remarks.set(remark, { remark, node: node.name, at: undefined, patch: {} });
    for (const layer of own.reverse()) {
      if (open.size === 0) break;
      layers = layers.filter((other) => other !== layer);
      for (const remark of open.difference(new Set(await remarksFor(layers)))) {
        remarks.set(remark, { remark, node: node.name, at: paths.get(layer.written), patch: layer.patch });
        open.delete(remark);
      }
    }
  }
  return [...remarks.values()];
}

/** The values of patches that the rendered configurations do not have. Call it only if talosctl refuses no patch. */
export async function lostValues(config: StackConfig): Promise<Problem[]> {
  const secrets = await secretsOfNoCluster();
  const paths = patchPaths(config);
  const problems: Problem[] = [];
  for (const node of oneOfEachKind(planCluster(config).nodes)) {
    const layers = checked(tracedLayers, config, node).map(({ patch, written }) => ({ patch, at: paths.get(written) }));
    if (!layers.some(({ at }) => at)) continue;
    const patches = checked(renderedLayers, config, node).map(({ patch }) => patch);
    problems.push(...ineffectiveValues(layers, await renderMachine(config, node, secrets, patches)));
  }
  return grouped(problems);
}

function checked(layersOf: typeof tracedLayers, config: StackConfig, node: NodePlan): Layer[] {
  const all = layersOf(config, node, installerImage(config, 'schematic', node.release.talos, node));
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

/** The first that fits. */
const HINTS: [RegExp, string][] = [
  [
    /(already|both).*hostname|hostname.*(already|both)/is,
    'Remove that line, because the name of a node is its hostname',
  ],
  [/\.machine\.install\.extensions/, 'No node gets these extensions. List them in talos.extensions'],
  [
    /v1alpha1 config/,
    'Write that section as its document. A setting that the document lacks needs talos.contract: v1.13',
  ],
];

function withHint(remark: string): string {
  const [, hint] = HINTS.find(([pattern]) => pattern.test(remark)) ?? [];
  return hint === undefined ? remark : `${ended(remark)} ${hint}`;
}

/** Talos only says that the value has the wrong form. */
function placeholderHint(patch: object): string {
  const [first] = unfilledSettings([mapping(patch)]);
  if (!first) return '';
  return `${withoutDecrypted(first.setting)} has ${nameOfKind(first)}, which prox-ops does not fill in. ${adviceOn(first)} `;
}

import { Readable } from 'node:stream';
import { answerText } from '@prox-ops/operations/clients/answerSize';
import { fetchThroughProxy } from '@prox-ops/operations/clients/proxy';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { sentence } from '@prox-ops/operations/runtime/words';
import { correctRelease } from '@prox-ops/operations/vm/staleImage';
import { presentName } from '../../../config/nodes/conditions';
import { imageKeyOf, isPrivateExtension, ownImageOf, type ImageKey } from '../../../config/nodes/images';
import { mapping } from '../../../config/reading/values';
import type { Slot, StackConfig } from '../../../config/schema';
import { variantExtensions } from '../../../config/nodes/variants';
import type { ResourceChange } from '../../engine/pulumi/changes';
import type { PlannedNode } from '../rollPlan';

const { blocker } = findingsAbout('template');

const TIMEOUT = 10_000;

/** The names in a list of an image factory. Undefined without an answer: Proxmox may still reach it. */
export async function factoryList(factory: string, path: string): Promise<string[] | undefined> {
  try {
    const response = await fetchThroughProxy(`${factory.replace(/\/$/, '')}/${path}`, {
      signal: AbortSignal.timeout(TIMEOUT),
    });
    const list: unknown = JSON.parse(await answerText(Readable.from(response.body ?? [])));
    if (!Array.isArray(list) || list.length === 0) return undefined;
    return list.map((one: unknown) => String(typeof one === 'string' ? one : mapping(one)['name']));
  } catch {
    return undefined;
  }
}

interface Plan {
  prepare: Pick<ResourceChange, 'name' | 'ops'>[];
  nodes: Pick<PlannedNode, 'name' | 'action'>[];
}

/**
 * Releases and extensions that the image factory does not have. Every run downloads the images of both slots, so a mistake
 * stops it even if no node uses that slot.
 */
export async function unknownReleases(plan: Plan, config: StackConfig, ask: typeof factoryList): Promise<Finding[]> {
  const { imageFactory: factory } = config.talos;
  const needed = neededImages(plan, config);
  const releases = needed.length > 0 ? await ask(factory, 'versions') : undefined;
  if (!releases) return [];
  const findings: Finding[] = [];
  for (const slot of new Set(needed.map((image) => image.slot))) {
    const release = config.releases[slot]?.talos ?? '';
    if (!releases.includes(release)) {
      findings.push(unknownRelease(factory, slot, release));
      continue;
    }
    const known = await ask(factory, `version/${release}/extensions/official`);
    const isUnknown = (name: string): boolean =>
      known?.includes(name) === false && !isPrivateExtension(name) && presentName(name) === name;
    for (const { variant } of needed.filter((image) => image.slot === slot))
      for (const name of variantExtensions(config, variant).filter(isUnknown))
        findings.push(unknownExtension(config, { slot, variant }, name));
  }
  return findings;
}

/** Those of the factory that a host downloads, or that a node installs. */
function neededImages({ prepare, nodes }: Plan, config: StackConfig): ImageKey[] {
  const downloads = prepare.filter(
    ({ name, ops }) => name.startsWith('image-') && ops.some((op) => op === 'replace' || op.startsWith('create')),
  );
  const installed = nodes.flatMap(({ name, action }) => {
    const node = config.nodes[name];
    return node && action === 'upgrade' ? [imageKeyOf(config, node)] : [];
  });
  const isNeeded = ({ slot, variant }: ImageKey): boolean =>
    downloads.some(({ name }) => name.endsWith(`-${variant}-${config.releases[slot]?.talos}`)) ||
    installed.some((one) => one.slot === slot && one.variant === variant);
  return (['a', 'b'] as const)
    .flatMap((slot) => Object.keys(config.talos.extensions).map((variant) => ({ slot, variant })))
    .filter((key) => isNeeded(key) && !ownImageOf(config, key));
}

function unknownRelease(factory: string, slot: Slot, release: string): Finding {
  return blocker('release-unknown', {
    object: `releases.${slot}`,
    message: `The images of releases.${slot} cannot be downloaded, because ${factory} has no Talos ${release}.`,
    next: person(sentence(correctRelease(slot))),
  });
}

function unknownExtension({ talos, releases }: StackConfig, { slot, variant }: ImageKey, name: string): Finding {
  const found = `${talos.imageFactory} has no extension ${name} for Talos ${releases[slot]?.talos}`;
  const orDelete = slot === releases.active ? '' : `, or delete releases.${slot} if only that release lacks it`;
  return blocker('extension-unknown', {
    object: `talos.extensions.${variant}`,
    message: `The image of the variant ${variant} cannot be built, because ${found}.`,
    next: person(`Correct its name in the stack file${orDelete}.`),
  });
}

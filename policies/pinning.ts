import semver from 'semver';
import type { ResourceValidationArgs } from '@pulumi/policy';
import { resourcePolicy } from './support/define';
import { walk, type Leaf } from './support/unknowns';

export const noUnpinnedImages = resourcePolicy(
  'no-unpinned-images',
  'A moving tag can give each node another image, and a rollback cannot return to the old one.',
  [],
  ({ resource, unknowns, report }) => {
    walk(resource.props, unknowns, (leaf) => {
      for (const image of imagesIn(leaf)) {
        const problem = imageProblem(image);
        if (problem !== undefined)
          report(
            `${resource.name}: ${leaf.path}: Each node could get another build of ${image}, because ${problem}. ` +
              'Pin it to a release or a digest.',
          );
      }
    });
  },
);

/** Images in a property named `image`, or in the `image:` lines of a longer text such as a machine configuration. */
function imagesIn({ key, value }: Leaf): string[] {
  if (typeof value !== 'string') return [];
  if (value.includes('\n'))
    return [...value.matchAll(/^\s*(?:- )?"?image"?:\s*["']?([^\s"'#]+)/gm)].map(([, image = '']) => image);
  return /^(container)?image$/i.test(key) ? [value] : [];
}

function imageProblem(image: string): string | undefined {
  if (/@sha256:[0-9a-f]{64}$/.test(image)) return undefined;
  const tag = /:([^/:]+)$/.exec(image)?.[1];
  if (tag === undefined) return 'without a tag it is latest';
  return MOVING.test(tag) ? 'the tag moves' : undefined;
}

const MOVING = /^(latest|stable|edge|main|master|nightly|dev|canary|rolling)$/i;

export const noUnpinnedVersions = resourcePolicy(
  'no-unpinned-versions',
  'A version range can resolve to different versions on two nodes of one rollout.',
  [],
  ({ resource, unknowns, report }) => {
    walk(resource.props, unknowns, ({ path, key, value }) => {
      if (typeof value !== 'string' || value.includes('\n') || isEmbedded(resource, path)) return;
      const isVersion = /version$/i.test(key) && !/^apiVersion$/i.test(key);
      const moves = isVersion
        ? MOVING.test(value) || isRange(value)
        : /\/(latest|stable)\//.test(value) && /url$/i.test(key);
      if (moves)
        report(
          `${resource.name}: ${path}: Each update could install another version, because ${value} is not fixed. ` +
            'Pin it to one release.',
        );
    });
  },
);

/** Without an artifact, flux-operator has its Flux releases in its image, so the version of its chart pins them. */
function isEmbedded({ type, props }: ResourceValidationArgs, path: string): boolean {
  const { distribution } = (props.spec ?? {}) as { distribution?: { artifact?: string } };
  const isFlux = type === 'kubernetes:fluxcd.controlplane.io/v1:FluxInstance';
  return isFlux && path === 'spec.distribution.version' && distribution?.artifact === undefined;
}

/** `^1.2`, `>=1`, `1.x`, `*` */
function isRange(version: string): boolean {
  return /[\^~><*|]|\.x\b/.test(version) && semver.validRange(version) !== null && semver.valid(version) === null;
}

const CHARTS = ['kubernetes:helm.sh/v3:Release', 'kubernetes:helm.sh/v3:Chart', 'kubernetes:helm.sh/v4:Chart'];

export const chartsPinned = resourcePolicy(
  'charts-pinned',
  'Without a version, each update can install a newer chart.',
  CHARTS,
  ({ resource, report }) => {
    // While the API does not answer, the Kubernetes provider drops all inputs of a release that does not exist yet.
    if (Object.keys(resource.props).length === 0) return;
    const version = resource.props.version as string | undefined;
    if (version !== undefined && semver.valid(version) !== null) return;
    report(
      `${resource.name}: Each update could install another chart, because its version is ` +
        `${version ?? 'not set'}. Set a fixed version like 1.2.3.`,
    );
  },
);

import { createHash } from 'node:crypto';
import type { Boot, CallContext, Guest, Methods, Send } from '../context.js';
import { ImageError } from '../factory/image-factory.js';
import { invalidArgument, notFound, unknown } from './status.js';

/** Pulls images. No registry is asked: see `whyMissing`. */
export const imageMethods: Methods = {
  unary: {
    // The only method before 1.13, deprecated since then.
    '/machine.MachineService/ImagePull': legacyPull,
  },
  streaming: { '/machine.ImageService/Pull': streamingPull },
};

interface LegacyRequest {
  namespace: string;
  reference: string;
}

async function legacyPull(guest: Guest, { namespace, reference }: LegacyRequest, call: CallContext): Promise<object> {
  if (namespace === 'NS_UNKNOWN') throw invalidArgument('invalid namespace NS_UNKNOWN');
  await pull(guest.boot!, namespace, reference, call.signal);
  return { messages: [{}] };
}

interface PullRequest {
  containerd: { namespace: string } | null;
  image_ref: string;
}

async function streamingPull(guest: Guest, request: PullRequest, send: Send, call: CallContext): Promise<void> {
  const { containerd, image_ref: image } = request;
  if (!containerd) throw invalidArgument('containerd instance is required');
  await pull(guest.boot!, containerd.namespace, image, call.signal);
  const digest = `sha256:${createHash('sha256').update(image).digest('hex')}`;
  const elapsed = { seconds: '0', nanos: 0 };
  for (const status of ['DOWNLOADING', 'DOWNLOAD_COMPLETE', 'EXTRACTING', 'EXTRACT_COMPLETE'])
    await send({ pull_progress: { layer_id: digest, progress: { status, elapsed, offset: '1', total: '1' } } });
  // talosctl passes this name to the upgrade, where the lab needs the tag.
  await send({
    name: isInstaller(image) || image.includes('@') ? image : `${image.replace(/:[^/:]+$/, '')}@${digest}`,
  });
}

/**
 * As in Talos: an image that the machine has is not asked for again, a missing one fails at once, and any other error
 * is logged and retried until the time is up. @throws RpcError
 */
async function pull(boot: Boot, namespace: string, image: string, signal: AbortSignal): Promise<void> {
  const { disk, logs, fleet } = boot;
  const stored = `${namespace} ${image}`;
  if (disk.images.includes(stored)) return;
  const failed = `failed to pull image "${image}": failed to resolve reference "${image}"`;
  const unreachable = whyUnreachable(boot, image);
  if (unreachable !== undefined) {
    logs.machined(`retrying error: ${failed}: ${unreachable}`);
    await fleet.world.clock.delay(fleet.world.durations.pullRetries, signal);
    throw unknown(`2 error(s) occurred:\n\t${failed}: ${unreachable}\n\ttimeout`);
  }
  const missing = whyMissing(boot, image);
  if (missing !== undefined) throw notFound(`error pulling image: 1 error(s) occurred:\n\t${failed}: ${missing}`);
  disk.images = [...disk.images, stored];
}

/** The error of the first endpoint; undefined if any of them answers. */
export function whyUnreachable({ configuration, network }: Boot, image: string): string | undefined {
  const { registry, repository, tag } = partsOf(image);
  const mirrors = configuration?.mirrors ?? {};
  const { endpoints = [], skipFallback = false } = mirrors[registry] ?? mirrors['*'] ?? {};
  const upstream = `https://${registry === 'docker.io' ? 'registry-1.docker.io' : registry}`;
  const errors = [...endpoints, ...(skipFallback ? [] : [upstream])].map((endpoint) => {
    if (!URL.canParse(endpoint)) return `error parsing endpoint "${endpoint}" for host "${registry}"`;
    const { hostname, port, protocol, origin } = new URL(endpoint);
    const dial = `failed to do request: Head "${origin}/v2/${repository}/manifests/${tag}": dial tcp`;
    const lookup = network.lookupError(hostname);
    if (lookup !== undefined) return `${dial}: ${lookup}`;
    return network.reaches(hostname)
      ? undefined
      : `${dial} ${hostname}:${port || (protocol === 'http:' ? 80 : 443)}: i/o timeout`;
  });
  return errors.includes(undefined) ? undefined : errors[0];
}

/** The image factory knows the installers. Any other image exists with `latest`, or a version below x.y.99. */
function whyMissing({ fleet }: Boot, image: string): string | undefined {
  if (!isInstaller(image)) {
    const { tag } = partsOf(image);
    return /^(latest$|v?\d)/.test(tag) && !/\.(99|\d{3,})$/.test(tag) ? undefined : `${image}: not found`;
  }
  try {
    fleet.images.resolveInstaller(image);
    return undefined;
  } catch (error) {
    if (error instanceof ImageError) return error.message;
    throw error;
  }
}

function isInstaller(image: string): boolean {
  return /\/([\w-]+-)?installer(-secureboot)?\/|\/siderolabs\/installer:|\/own\//.test(image);
}

function partsOf(image: string): { registry: string; repository: string; tag: string } {
  const [, registry = 'docker.io', repository = '', tag = 'latest'] =
    /^(?:([^/]*[.:][^/]*|localhost)\/)?([^:@]*)(?::([^@]*))?/.exec(image) ?? [];
  return { registry, repository, tag };
}

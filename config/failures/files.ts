import { posix } from 'node:path';
import { CONTAINERD_FILE } from '@prox-ops/operations/talosForm/places';
import semver from 'semver';
import { withoutDecrypted } from '../reading/sops';
import { listOf, mapping } from '../reading/values';
import { Problem, type Certainty } from '../problem';
import type { PatchedMachine } from './machine';

const MANIFESTS = '/etc/kubernetes/manifests';
const DIRECTORIES = ['/var/lib', '/var/log', '/etc/ssl/certs', '/etc/cri/conf.d', MANIFESTS];
/** Below these, a new machine can have files from a kept disk or from Talos. */
const NOT_EMPTY = /^\/var\/(mnt|run|log|system)\//;
/** Files in /etc of the image that people change. It has more, and each extension adds its own. */
const IN_IMAGE = `hosts resolv.conf nfsmount.conf lvm/lvm.conf containerd/config.toml cri/containerd.toml
  iscsi/initiatorname.iscsi nvme/hostid nvme/hostnqn ssl/certs/ca-certificates.crt`.split(/\s+/);

interface File {
  op: string;
  path: string;
}
type Refusal = [certain: Certainty, why: string, remedy: string];

const TWICE: Refusal = ['always', 'and Talos accepts only one entry for it', 'Join the contents in one entry.'];

/** The entries of `machine.files` at which Talos' boot task `writeUserFiles` fails. */
export function* refusedFiles(machine: PatchedMachine): Generator<Problem> {
  const files = listOf(machine.setting('machine.files'))
    .map(mapping)
    .map(({ op, path }) => ({ op: op ?? '', path: path ?? '' }))
    .filter((file): file is File => typeof file.op === 'string' && typeof file.path === 'string');
  for (const [index, file] of files.entries()) {
    const earlier = files.slice(0, index).map(({ path }) => posix.join('/', path));
    const refusal = refusalOf(file, earlier, machine);
    if (!refusal) continue;
    const [certain, why, remedy] = refusal;
    const found = withoutDecrypted(file.path) || 'a file without a path';
    const message = (nodes: string): string =>
      `Talos ${certain === 'never' ? 'may' : 'would'} not boot on ${nodes}, because machine.files has ${found}, ${why}.`;
    const at = machine.placeOf(file.path, 'machine.files');
    yield new Problem(at, 'a file that Talos can write', found, message, { certain, remedy });
  }
}

function refusalOf({ op, path: typed }: File, earlier: string[], machine: PatchedMachine): Refusal | undefined {
  const path = posix.join('/', typed);
  if (!['create', 'overwrite', 'append'].includes(op))
    return ['always', 'whose op is missing or unknown', 'Set op to create, overwrite or append.'];
  if (path.endsWith('/') || [...DIRECTORIES.map((one) => `${one}/`), ...earlier].some((one) => isBelow(one, path)))
    return ['always', 'which is a directory', 'Set path to the name of a file.'];
  if (earlier.some((one) => isBelow(path, one)))
    return ['always', 'and an earlier entry writes a file in place of its directory', 'Remove one of the two.'];
  // Talos 1.14 uses the first of these entries, and its image no longer has the file.
  if (typed === CONTAINERD_FILE && semver.minor(machine.node.release.talos) < 14)
    return earlier.includes(path) ? TWICE : undefined;
  if (op === 'create') return isWritable(typed) || typed === CONTAINERD_FILE ? undefined : outsideVar(path);
  return earlier.includes(path) ? undefined : missingFile({ op, path }, machine);
}

function outsideVar(path: string): Refusal {
  const remedy = /^\/(etc\/(ssl|pki)|.*ca-certificates)\//.test(path)
    ? 'To trust a certificate, use a TrustedRootsConfig.'
    : path.startsWith('/etc/cri/')
      ? `For settings of containerd, use ${CONTAINERD_FILE}.`
      : 'Move the file below /var, or use op: overwrite if Talos already has it.';
  return ['always', 'and Talos creates no file outside /var', remedy];
}

function missingFile({ op, path }: File, { setting }: PatchedMachine): Refusal | undefined {
  if (IN_IMAGE.some((file) => path === `/etc/${file}`)) return undefined;
  const why = `and op: ${op} needs a file that exists`;
  if (!isWritable(path)) return ['never', why, 'Check with talosctl ls that the image has it.'];
  const mayExist = NOT_EMPTY.test(path) || setting('machine.disks') !== undefined;
  return [mayExist ? 'never' : 'on a new disk', `${why}, which a new disk does not have`, 'Use op: create.'];
}

function isWritable(path: string): boolean {
  return /^\/*var\//.test(path) || posix.dirname(posix.normalize(path)) === MANIFESTS;
}

function isBelow(path: string, directory: string): boolean {
  return path.startsWith(`${directory}/`);
}

import { createHash, X509Certificate } from 'node:crypto';
import { resolve } from 'node:path';
import { readSnapshot, type SnapshotContents } from '@prox-ops/operations/etcd/contents';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { Refusal } from '@prox-ops/operations/runtime/findings/refusal';
import semver from 'semver';
import { ended } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { etcdOf } from '../../../config/releases/etcd';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { Blocked, ExitCode, failAs } from '../../run/exit';
import { keepOutOfGit } from '../../run/outOfGit';
import type { SecretsBundle } from '../secrets/bundle';
import { minorOf } from '../../../config/releases/versions';

/** A verified snapshot of this cluster that the planned releases can read. */
export interface ChosenSnapshot {
  /** Absolute path. */
  file: string;
  contents: SnapshotContents;
}

export interface RebuiltCluster {
  name: string;
  bundle: SecretsBundle;
  config: StackConfig;
  /** See `formerCas`. */
  former?: string[] | undefined;
}

/** Checks a snapshot. @throws CommandError that lists all problems. */
export async function chooseSnapshot(name: string, cluster: RebuiltCluster): Promise<ChosenSnapshot> {
  const file = resolve(name);
  const refuse = failAs([Refusal], ExitCode.blocked, (why) => `${file}: ${ended(why)}`);
  const contents = await readSnapshot(file).catch(refuse);
  keepOutOfGit(file);
  const problems = [...otherCluster(contents, cluster), ...wrongVersions(contents, cluster.config)];
  if (problems.length === 0) return { file, contents };
  throw new Blocked(problems.map((problem) => `${file}: ${problem}.`).join('\n'));
}

/** Compares the Kubernetes CA: with the secrets of another cluster, the data could not be decrypted. */
function otherCluster(
  { authority, members, nodes }: SnapshotContents,
  { name, bundle, former = [] }: RebuiltCluster,
): string[] {
  const [own, ...earlier] = [bundle.certs.k8s.crt, ...former].map((crt) =>
    fingerprintOf(Buffer.from(crt, 'base64').toString()),
  );
  const cluster = `cluster ${name} (Kubernetes CA ${own})`;
  const contents = `members ${members.map((member) => member.name).join(', ')}; nodes ${nodes.join(', ') || 'none'}`;
  if (authority === undefined)
    return [`This snapshot may not belong to ${cluster}, because it has no Kubernetes CA (${contents})`];
  const other = fingerprintOf(authority);
  // A rotation changes neither the key that encrypts the data, nor that of the service accounts.
  if (other === own || earlier.includes(other)) return [];
  return [`This snapshot is not of ${cluster}, but of another cluster (Kubernetes CA ${other}; ${contents})`];
}

/** First half of the certificate's SHA-256. */
function fingerprintOf(pem: string): string {
  const certificate = orUndefined(() => new X509Certificate(pem));
  return certificate ? createHash('sha256').update(certificate.raw).digest('hex').slice(0, 16) : 'unreadable';
}

/**
 * Kubernetes can read data of the same and the previous minor version, as in an upgrade. The newest kubelet shows the
 * minimum version of the API server that wrote the snapshot. etcd cannot read data of a newer minor version.
 */
function wrongVersions({ etcd, kubelets }: SnapshotContents, config: StackConfig): string[] {
  const { controlPlanes, first } = planCluster(config);
  const planned = controlPlanes.map(({ release }) => release.kubernetes).sort(semver.compare)[0] ?? '';
  const written = [...kubelets].sort(semver.compare).at(-1);
  const difference = written === undefined ? undefined : minors(written, planned);
  const newestEtcd = etcdOf(config, first.name, first.release.talos);
  const problems: string[] = [];
  if (difference !== 0 && difference !== 1)
    problems.push(
      `Kubernetes v${minorOf(planned)} can start only from a snapshot of that or the previous minor ` +
        `version, and this one has ${written ?? 'no node with a version'}. Set a matching release with ` +
        `${proxOps('release')} first`,
    );
  if (etcd === '' || semver.gt(`${etcd}.0`, `${newestEtcd}.0`))
    problems.push(
      `${first.name} could not read this snapshot, because Talos ${first.release.talos} has etcd ` +
        `${newestEtcd} and the snapshot has ${etcd || 'no version'}. Choose a newer Talos release`,
    );
  return problems;
}

/** Number of minor versions between two releases. */
function minors(from: string, to: string): number {
  return (semver.major(to) - semver.major(from)) * 1000 + semver.minor(to) - semver.minor(from);
}

export function describeSnapshot({ file, contents }: ChosenSnapshot): string {
  const { keys, namespaces, nodes, kubelets, etcd, sha256 } = contents;
  const releases = kubelets.length > 0 ? `, kubelet ${kubelets.join(', ')}` : '';
  return (
    `${file}: ${keys} keys, ${namespaces.length} namespaces, ${nodes.length} nodes${releases}, etcd ${etcd}; ` +
    `SHA-256 ${sha256}`
  );
}

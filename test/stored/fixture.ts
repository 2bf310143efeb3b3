import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import type { Lease } from '@prox-ops/operations/clients/kubernetesObjects';
import type { machineDigest } from '../../config/automation/wantedMachine';
import type { bootConfiguration } from '../../config/nodes/bootConfiguration';
import type { planCluster } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import type { Deployment } from '../../driver/engine/state/deployment';

/** A node, as the lab's Proxmox and Talos showed it before the rollout. */
export interface SeenNode {
  name: string;
  vmId: number;
  talos: string;
  /** The volume of its data disk. */
  dataDisk?: string;
}

/** What a release has stored for one cluster. test/compat/make-fixture writes it; never edit one. */
export interface StoredCluster {
  /** Texts by their path in the project: the stack file, the event logs, and `SECRETS_COPY`. */
  files: Record<string, string>;
  /** After the cluster was built, as `pulumi stack export --show-secrets` prints it: encrypted secrets do not compress. */
  state: Deployment;
  /** The state's passphrase, and the age key of the archive and of the copy. Only a lab has ever known them. */
  keys: { passphrase: string; identity: string };
  nodes: SeenNode[];
}

export interface ReleaseFixture extends StoredCluster {
  /** What a rollout has left that was killed right after it deleted the worker's VM. */
  killed: { state: Deployment; lease: Lease };
  /** The release's own stack files, with what it derived from them. */
  examples: { file: string; text: string; machines: unknown }[];
  /** Its versions.yaml. */
  pins: string;
  /** Its lease for `BATCH`. */
  batchLease: Lease;
}

export const ADOPTED = '0.8.0-adopted';
export const SECRETS_COPY = 'secrets-copy.age';
export const BATCH = ['w1', 'w2'].map((node) => ({
  ...{ node, vm: `uuid-of-${node}`, step: 'drain', evacuated: true },
  ...{ places: { 'pvc-1': 2 }, before: { 'pods web': 1 } },
}));

const FOLDER = join(__dirname, '../fixtures/releases');
const fixtureFile = (name: string): string => join(FOLDER, `${name}.json.br.enc`);
export const archiveFile = (name: string): string => join(FOLDER, `${name}.tar.gz.age`);

/** It can be public, because the credentials in the fixtures are useless outside of their lab. */
const KEY = createHash('sha256').update('the passphrase of the fixtures').digest();
const [CIPHER, IV_BYTES] = ['aes-256-ctr', 16];

export function writeFixture(name: string, fixture: StoredCluster): void {
  const iv = randomBytes(IV_BYTES);
  const sealed = createCipheriv(CIPHER, KEY, iv).update(brotliCompressSync(JSON.stringify(fixture)));
  writeFileSync(fixtureFile(name), Buffer.concat([iv, sealed]));
}

export function readFixture<T extends StoredCluster = ReleaseFixture>(name: string): T {
  const bytes = readFileSync(fixtureFile(name));
  const packed = createDecipheriv(CIPHER, KEY, bytes.subarray(0, IV_BYTES)).update(bytes.subarray(IV_BYTES));
  return JSON.parse(brotliDecompressSync(packed).toString()) as T;
}

export interface Planner {
  planCluster: typeof planCluster;
  bootConfiguration: typeof bootConfiguration;
  /** Releases before 0.6.0 store no digest. */
  machineDigest?: typeof machineDigest;
}

/** What VMs and states have of each node. If a release derives something else, the node is restarted or replaced. */
export function machinesOf(release: Planner, config: StackConfig): unknown {
  const machines = release.planCluster(config).nodes.map((node) => {
    const { name, uuid, templateVmId, nics } = node;
    const [boot, digest] = [release.bootConfiguration(config, node), release.machineDigest?.(config, node)];
    return { name, uuid, templateVmId, macs: nics.map(({ mac }) => mac), boot, digest };
  });
  return JSON.parse(JSON.stringify(machines));
}

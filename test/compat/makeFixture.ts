// Run it through make-fixture.
import assert from 'node:assert/strict';
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Lease } from '@prox-ops/operations/clients/kubernetesObjects';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { passphraseDecrypter } from '../../driver/engine/project/passphrase';
import { decryptedSecrets, type Deployment } from '../../driver/engine/state/deployment';
import {
  ADOPTED,
  archiveFile,
  type ReleaseFixture,
  SECRETS_COPY,
  type SeenNode,
  type StoredCluster,
  writeFixture,
} from '../stored/fixture';
import { killAtEvent } from '../support/engine-cluster';
import type { EngineLab } from '../support/engine-lab';
import { adoptedBy08 } from './adoptedCluster';
import { EarlierCluster, SKIP_POLICIES, WORKERS } from './earlierCluster';
import { examplesOf } from './examples';
import { checkoutOf, type Release, RELEASES } from './releases';

const RUNS = '.prox-ops/runs';
const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');

/** Not through the product's reader, which would migrate it. */
async function storedState(backend: string, passphrase: string): Promise<Deployment> {
  const { version, features, checkpoint } = JSON.parse(read(backend, '.pulumi/stacks/prox-ops/lab.json'));
  const latest = checkpoint.latest ?? checkpoint.Latest;
  const { salt } = latest.secrets_providers.state;
  const decrypt = await passphraseDecrypter(salt, { PULUMI_CONFIG_PASSPHRASE: passphrase }, backend);
  return { version, ...(features && { features }), deployment: decryptedSecrets(latest, decrypt) };
}

function projectFiles({ project }: EngineLab): StoredCluster['files'] {
  const logs = readdirSync(join(project, RUNS)).flatMap((name) => (name.endsWith('.jsonl') ? `${RUNS}/${name}` : []));
  const paths = ['Pulumi.yaml', 'Pulumi.lab.yaml', SECRETS_COPY, ...logs];
  return Object.fromEntries(paths.map((path) => [path, read(project, path)]));
}

function seenNodes({ lab }: EngineLab): SeenNode[] {
  return lab.status().machines.map(({ node, vmid, talos }) => {
    const disk = lab.parts.proxmox.hardware(vmid)?.disks.find(({ slot }) => slot === 'scsi1');
    return { name: node, vmId: vmid, talos, ...(disk && { dataDisk: disk.volid }) };
  });
}

async function heldLease(engine: EngineLab): Promise<Lease> {
  writeFileSync(join(engine.project, 'kubeconfig'), await engine.lab.parts.kubernetes.adminKubeconfig());
  const request = ['get', '--raw', '/apis/coordination.k8s.io/v1/leases'];
  const { stdout, output } = await engine.runWith({}, 'kubectl', '--kubeconfig', 'kubeconfig', ...request);
  const { items } = JSON.parse(stdout) as { items: Lease[] };
  return items.find(({ metadata }) => metadata.annotations?.['prox-ops.io/node']) ?? assert.fail(output);
}

async function ofRelease(version: string, identity: string, encrypted: string[]): Promise<ReleaseFixture> {
  const release = (RELEASES as Record<string, Release>)[version] ?? assert.fail(`releases.ts lacks ${version}`);
  const examples = examplesOf(version, await checkoutOf(release));
  const cluster = await EarlierCluster.start(release);
  const { engine } = cluster;
  const saved = (name: 'state' | 'passphrase'): string =>
    release.format === 1 ? engine.lab.directory[name] : cluster.saved()[name];
  try {
    await cluster.build({ workers: 1 });
    await cluster.succeeds('secrets', 'export', SECRETS_COPY, ...encrypted);
    if (release.archives) {
      await cluster.succeeds('backup', 'archive.age', ...encrypted);
      copyFileSync(join(engine.project, 'archive.age'), archiveFile(version));
    }
    const keys = { passphrase: read(saved('passphrase')).trim(), identity };
    const [state, nodes] = [await storedState(saved('state'), keys.passphrase), seenNodes(engine)];
    const [worker] = WORKERS;
    cluster.set(['nodes', worker, 'release'], 'b');
    const rollout = cluster.begin('roll', '--yes', '--nodes', worker, ...SKIP_POLICIES);
    await killAtEvent(engine, rollout, (event) => event.type === 'vm.deleted' && event.name === worker);
    const killed = { state: await storedState(saved('state'), keys.passphrase), lease: await heldLease(engine) };
    return { files: projectFiles(engine), state, keys, nodes, killed, ...examples };
  } finally {
    await engine.close();
  }
}

async function ofAdoption(identity: string, encrypted: string[]): Promise<StoredCluster> {
  const lab = await adoptedBy08();
  const { engine } = lab;
  const { directory } = engine.lab;
  try {
    await lab.proxOps(0, 'secrets', 'export', SECRETS_COPY, ...encrypted);
    const keys = { passphrase: read(directory.passphrase).trim(), identity };
    const state = await storedState(directory.state, keys.passphrase);
    return { files: projectFiles(engine), state, keys, nodes: seenNodes(engine) };
  } finally {
    await engine.close();
  }
}

async function main(name: string): Promise<void> {
  // A passphrase would cost each test seconds, for its scrypt.
  const identity = await generateX25519Identity();
  const encrypted = ['--recipient', await identityToRecipient(identity)];
  const fixture = await (name === ADOPTED ? ofAdoption(identity, encrypted) : ofRelease(name, identity, encrypted));
  writeFixture(name, fixture);
}

void main(process.argv[2] ?? '');

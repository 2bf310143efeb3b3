import { createReadStream } from 'node:fs';
import { mkdir, mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { exportFlux } from '@prox-ops/operations/systems/flux/commands';
import { firstAnswer } from '@prox-ops/operations/clients/session';
import { withPulumi } from '@prox-ops/operations/runtime/findings/remedy';
import { keepSnapshot } from '@prox-ops/operations/etcd/snapshot';
import type { Stack } from '@pulumi/pulumi/automation';
import { onError } from '@prox-ops/operations/runtime/errors';
import { Unreadable } from '../../../config/reading/textFile';
import { counted, ended, named } from '@prox-ops/operations/runtime/words';
import { connectKubernetes, proxmoxToken, settingsOfSteps } from '../../engine/access/access';
import { requireBackend, shownBackend } from '../../engine/project/backend';
import { passphraseIn } from '../../engine/project/passphrase';
import type { Project } from '../../engine/project/project';
import { decryptedConfig } from '../../engine/access/stackSecrets';
import type { StackState } from '../../engine/state/state';
import type { Deployment } from '../../engine/state/deployment';
import { waitingFor } from '../../run/activity';
import { yamlText } from '../../plan/machines/shown';
import { Blocked, messageOf } from '../../run/exit';
import { keepSnapshotsOutOfGit } from '../../run/outOfGit';
import { bytesText } from '../../run/format';
import type { SavedBackup } from '../../run/results';
import { secrets } from '../../run/secretFilter';
import { bundleText, fingerprint, type SecretsBundle } from '../secrets/bundle';
import { heldSecrets } from '../secrets/held';
import { stackConfig } from '../../stack/stackFile';
import { type Archive, type Bytes, packArchive, type ArchivedSnapshot, snapshotFrom, unpackArchive } from './archive';
import { decrypt, encrypt, encrypterFor, type EncryptionKey } from './encryption';
import { noteKeyBackup } from './keyBackup';
import { lastBackup } from './lastBackup';
import { projectContents } from './projectFiles';
import { archiveName, type ArchiveLocation, pruneArchives, ReadFailure, storedBytes } from './store';
import { talosOf } from '../../engine/access/clients';
import type { StackView } from '../../engine/view';

/** The key that the stack file names, if any. */
export async function configuredKey(stack: Stack): Promise<EncryptionKey | undefined> {
  const recipients = (await stackConfig(stack)).backup?.recipients ?? [];
  if (recipients.length > 0) return { recipients };
  const passphrase = (await decryptedConfig(stack))['prox-ops:backupPassphrase']?.value.trim();
  if (!passphrase) return undefined;
  secrets.add(passphrase);
  return { passphrase };
}

/** Why this state must not be saved: restored later, it would show the creation of finished machines as interrupted. */
export function unfinishedWork(state: StackState): string | undefined {
  if (!state.isBootstrapped() || !state.hasCredentials()) return 'the cluster is not built';
  const nodes = state.halfReplacedNodes();
  if (nodes.length > 0) return `the replacement of ${nodes.join(', ')} is not finished`;
  return state.pendingOperations().length > 0 ? 'an update is not finished' : undefined;
}

interface Target {
  place: ArchiveLocation;
  key: EncryptionKey;
  /** How many archives stay in the folder. Undefined: all. */
  keep: number | undefined;
}

/** Saves an archive. Changes nothing in the cluster. @throws CommandError; then no archive is left. */
export function saveBackup(project: Project, view: StackView<Stack>, target: Target): Promise<SavedBackup> {
  return waitingFor('Saving the backup', () => save(project, view, target));
}

async function save(project: Project, view: StackView<Stack>, { place, key, keep }: Target): Promise<SavedBackup> {
  const [{ stack }, config] = [view, await view.config()];
  const warnings: string[] = [];
  const warn = (what: string) => (error: unknown) => void warnings.push(`${what}: ${messageOf(error)}`);
  const folder = await scratchFolder(settingsOfSteps(stack, config).snapshotDirectory);
  try {
    const { files, lacks } = projectContents(project, config);
    const { bundle, ...collected } = await collect(project, view, folder);
    const archive: Archive = { ...collected, files };
    // A cluster without an API server needs a backup, too.
    const flux = await fluxText(stack).catch(warn('The objects of Flux are only in its etcd snapshot'));
    if (flux) archive.flux = flux;
    const { store, name = archiveName(archive.manifest) } = place;
    const bytes = await writeArchive(archive, { store, name }, key);
    const last = { address: store.address(name), created: archive.manifest.created };
    await lastBackup(project).write(last).catch(warn('prox-ops status will not show it'));
    await noteKeyBackup(project, bundle, last.address, last.created).catch(warn('prox-ops verify may not count it'));
    const pruned =
      keep === undefined ? [] : await pruneArchives(store, name, keep).catch(warn('Old archives were not removed'));
    return { ...last, bytes, files: files.map(({ path }) => path), lacks, pruned: pruned ?? [], warnings };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

export function savedBackupText({ address, bytes, pruned, warnings }: SavedBackup): string {
  const removed = pruned.length > 0 ? [`Removed ${counted(pruned.length, 'old archive')}.`] : [];
  return [`Backup saved and verified: ${address} (${bytesText(bytes)}).`, ...removed, ...warnings].join(' ');
}

/** Empty if the archive has all files of the project. */
export function lacksText({ lacks }: Pick<SavedBackup, 'lacks'>): string {
  if (lacks.length === 0) return '';
  const which = lacks.length === 1 ? 'that' : 'one of them';
  return `It lacks ${named(lacks, Infinity)}. If your program or a check needs ${which}, add it to backup.include in the stack file.`;
}

/** Encrypts and writes an archive, reads it back and opens it. @returns its size. @throws CommandError. */
export async function writeArchive(
  archive: Archive,
  { store, name }: Required<ArchiveLocation>,
  key: EncryptionKey,
): Promise<number> {
  const address = store.address(name);
  const { encrypter, opens } = await encrypterFor(key);
  const names = await store.list().catch((error: unknown) => {
    throw new Blocked(
      `No backup was saved, because the folder ${store.address('')} cannot be read: ${ended(messageOf(error))} Check that it exists and is mounted.`,
    );
  });
  if (names.includes(name))
    throw new Blocked(
      `No backup was saved, because ${address} already exists. Pass a folder to get a new name each time.`,
    );
  let size = 0;
  async function* sealed(): Bytes {
    for await (const chunk of encrypt(packArchive(archive), encrypter)) {
      size += chunk.length;
      yield chunk;
    }
  }
  try {
    await store.write(name, sealed());
    const readBack = (): Bytes => decrypt(storedBytes({ store, name }), opens, address);
    const saved = await unpackArchive(readBack, address).catch((error: unknown) => {
      if (error instanceof ReadFailure) throw error.cause;
    });
    if (saved?.etcd.sha256 !== archive.etcd.sha256) throw new Error('it has other contents when it is read back');
    return size;
  } catch (error) {
    await store.remove(name).catch(() => undefined);
    throw new Blocked(`The archive could not be saved as ${address}: ${messageOf(error)}`);
  }
}

/** @param folder for the snapshot. */
async function collect(
  project: Project,
  view: StackView<Stack>,
  folder: string,
): Promise<Omit<Archive, 'files'> & { bundle: SecretsBundle }> {
  const { stack } = view;
  const { config, state } = await view.configAndState();
  const held = await heldSecrets(stack);
  const unfinished = unfinishedWork(state);
  if (unfinished !== undefined || !held)
    throw new Blocked(
      `No backup was saved, because ${unfinished ?? 'the state has no Talos secrets'}. ` +
        'Let `up` or `roll` finish first.',
    );
  const cluster = config.cluster.name;
  return {
    manifest: {
      created: new Date().toISOString(),
      cluster,
      stack: stack.name,
      authority: fingerprint(held.bundle),
      backend: shownBackend(requireBackend(project.directory).url),
    },
    access: { proxmoxToken: await proxmoxToken(stack), passphrase: await exactPassphrase(project) },
    state: state.withoutPending() as Deployment,
    bundle: held.bundle,
    secrets: bundleText(held.bundle),
    etcd: await etcdSnapshot(stack, cluster, state.controlPlanes(), folder),
  };
}

function exactPassphrase({ directory }: Project): Promise<string | undefined> {
  return passphraseIn(process.env, directory).catch(
    onError([Unreadable], () => {
      throw new Blocked(
        'No backup was saved, because the file with the passphrase of the state is not UTF-8, so the archive could not open ' +
          `the state. Choose a new passphrase, and save it as UTF-8: ${withPulumi('pulumi stack change-secrets-provider passphrase')}`,
      );
    }),
  );
}

/** Empty if the cluster has no objects of Flux. */
async function fluxText(stack: Stack): Promise<string> {
  const objects = await exportFlux(await connectKubernetes(stack, await stackConfig(stack)));
  return objects.map((object) => `---\n${yamlText(object)}`).join('');
}

/** One healthy member is enough: the rollout that repairs another one needs a backup, too. */
async function etcdSnapshot(
  stack: Stack,
  cluster: string,
  addresses: string[],
  folder: string,
): Promise<ArchivedSnapshot> {
  const talos = await talosOf(stack);
  try {
    return await firstAnswer(addresses, async (address) => {
      // A member that is cut off from the others has old data.
      const { leader } = await talos.etcdStatus(address);
      if (/^0*$/.test(leader)) throw new Error(`etcd at ${address} has no leader`);
      const file = await keepSnapshot(talos, address, folder, { cluster, node: 'backup', at: Date.now() });
      return snapshotFrom(() => createReadStream(file));
    });
  } catch (error) {
    throw new Blocked(`No backup was saved, because no control plane gave an etcd snapshot: ${messageOf(error)}`);
  }
}

const SCRATCH = '.backup-';
/** Milliseconds. No run needs its folder for that long. */
const ABANDONED = 3_600_000;

/** Not in /tmp, because a killed run leaves the snapshot there. A later run removes it. */
async function scratchFolder(directory: string): Promise<string> {
  keepSnapshotsOutOfGit(directory);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  for (const name of (await readdir(directory)).filter((one) => one.startsWith(SCRATCH))) {
    const folder = join(directory, name);
    if (Date.now() - (await stat(folder)).mtimeMs > ABANDONED) await rm(folder, { recursive: true, force: true });
  }
  return mkdtemp(join(directory, SCRATCH));
}

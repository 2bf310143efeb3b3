import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { ProxmoxError, trustProxmoxCertificate } from '@prox-ops/operations/clients/proxmox/request';
import { TalosError } from '@prox-ops/operations/clients/talos';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../../config/plan';
import { savedEtcd, settingsOfSteps } from '../../engine/access/access';
import type { Deployment } from '../../engine/state/deployment';
import { provideTalosctl } from '../../engine/access/talosctl';
import { isOwnerGone, requireOwnership, takeOver } from '../../engine/project/copies';
import { openStack, type Project } from '../../engine/project/project';
import { restoreState, withMachines, withoutCluster, withToken } from '../../engine/repairs/restored';
import { staleFindings } from '../../engine/repairs/staleState';
import { savedAccess, trustStackCertificate, useSavedAccess } from '../../engine/access/savedAccess';
import { StackState } from '../../engine/state/state';
import { clusterPart } from '../../engine/state/usersEntries';
import { keychainStep } from '../init/keychain';
import { privateFolderText } from '../init/privateFolder';
import { RecordFile } from '../rebuild/record';
import { messageOf, CommandError, ExitCode } from '../../run/exit';
import { keepSnapshotsOutOfGit } from '../../run/outOfGit';
import { secrets } from '../../run/secretFilter';
import { fingerprint } from '../secrets/bundle';
import { useOrganization } from '../../engine/project/stackName';
import { heldSecrets } from '../secrets/held';
import { stackConfig } from '../../stack/stackFile';
import type { Archive } from './archive';
import { followReleases } from './releases';
import { ReadFailure, writePrivately } from './store';
import { changeText, openPoints, type RestoreSurvey, surveyProxmox } from './survey';
import { checkFolder, otherCluster, writeProject } from './writeProject';
import { machines as listVms } from '@prox-ops/operations/clients/proxmox/guests';
import { ownerByTag, ownerHash } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { onError } from '@prox-ops/operations/runtime/errors';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { withNext } from '@prox-ops/operations/runtime/words';
import { ownCaCertificates, ownerIn } from '../../engine/state/owner';
import { parseDocument } from 'yaml';
import { proxmoxOf } from '../../engine/access/clients';
import { realClients } from '../../engine/access/ports';

export interface RestoreResult {
  /** gone: no node has a VM. `rebuild` continues. */
  machines: 'exist' | 'gone';
  /** Path of the archive's etcd snapshot. */
  snapshot: string;
  /** Nodes that were replaced or upgraded after the backup. */
  changed: string[];
  /** What the user must decide before the next rollout. */
  open: string[];
}

type Report = (line: string) => void;

/**
 * Makes a folder control the cluster of an archive. Only reads from Proxmox and Talos. Safe to repeat: it keeps files and a
 * state that exist, and writes the state last, in one piece. @throws CommandError.
 */
export async function restore(
  project: Project,
  archive: Archive,
  report: Report,
  name = project.stackName,
  place?: string,
): Promise<RestoreResult> {
  secrets.addToken(archive.access.proxmoxToken);
  secrets.addDocument(archive.secrets);
  await checkFolder(project, archive);
  if (!isOwnerGone(project)) requireOwnership(project);
  const machines = await askMachines(archive);
  const answers = machines !== 'silent';
  const stack = await openProject(project, archive, machines === 'rotated', report, name, place);
  const config = await stackConfig(stack);
  const keychain = keychainStep(project, config.proxmox.certificate);
  if (keychain !== undefined) report(keychain);
  const snapshot = await writeSnapshot(settingsOfSteps(stack, config).snapshotDirectory, archive);
  const proxmox = await proxmoxOf(stack, config);
  const compare = ({ deployment }: Deployment): Promise<RestoreSurvey> =>
    surveyProxmox(proxmox, config.cluster.name, deployment.resources ?? []).catch((error: unknown) => {
      throw error instanceof ProxmoxError ? withoutProxmox(project, error) : error;
    });
  const archived = clusterPart(archive.state);
  const sinceBackup = await compare(archived);
  const { changed } = sinceBackup;
  const held = await heldSecrets(stack);
  const caFingerprint = held ? fingerprint(held.bundle) : archive.manifest.authority;
  const result: RestoreResult = { machines: 'exist', snapshot, changed: changed.map(({ node }) => node), open: [] };
  const choose = async (existing: Deployment | undefined): Promise<Deployment | undefined> => {
    if (existing) report('The stack has a state of this cluster, which is kept.');
    for (const change of changed) report(changeText(change, 'after the backup'));
    for (const line of await followReleases(project.stackFile, changed)) report(line);
    const state = withToken(existing ?? archived, archive.access.proxmoxToken, proxmox.token);
    const survey = existing ? await compare(existing) : sinceBackup;
    const current = withMachines(state, survey, planCluster(await stackConfig(stack)));
    // No one can confirm that a machine without a VM has lost its etcd: it may only be off.
    const mayHaveEtcd = planCluster(config).controlPlanes.some(({ metal }) => metal);
    const isGone =
      !answers && !mayHaveEtcd && survey.added.length === 0 && survey.nodes.every(({ found }) => found === 'gone');
    // An interrupted replacement of the only control plane has a newer etcd.
    if (isGone && savedEtcd(stack, config) === undefined) {
      result.machines = 'gone';
      const built = new StackState(state).hasCredentials() ? state : archive.state;
      const { kubeconfig, talosconfig } = new StackState(built).outputs();
      // From now on, `up` refuses to start an empty etcd, and `rebuild` uses the snapshot.
      new RecordFile(project.directory, project.stackName).reset(
        caFingerprint,
        { file: snapshot, sha256: archive.etcd.sha256 },
        { kubeconfig: String(kubeconfig), talosconfig: String(talosconfig) },
      );
      return withoutCluster(current);
    }
    result.open = openPoints(survey);
    for (const { message, next } of await staleFindings(new StackState(current), planCluster(config).nodes, proxmox))
      report(`${message} ${next?.text ?? ''}`);
    // A write would drop them, and the next run needs them to find VMs whose creation was interrupted.
    return new StackState(state).pendingOperations().length > 0 ? undefined : current;
  };
  await restoreState(stack, { report }, choose, withToken(archive.state, archive.access.proxmoxToken, proxmox.token));
  return result;
}

/** @throws Blocked if only machines of another cluster have the addresses. */
async function askMachines(archive: Archive): Promise<'ours' | 'rotated' | 'silent'> {
  await provideTalosctl();
  const state = new StackState(archive.state);
  const talosconfig = String(state.outputs().talosconfig);
  secrets.addDocument(talosconfig);
  const talos = realClients.talos(talosconfig);
  const addresses = state.joinedNodes().map(({ address }) => address);
  const troubles = await Promise.all(addresses.map((address) => talos.version(address).then(() => 'none', troubleOf)));
  if (troubles.some((trouble) => trouble !== 'unreachable' && trouble !== 'foreign')) return 'ours';
  const foreign = addresses.filter((_, index) => troubles[index] === 'foreign');
  if (foreign.length === 0) return 'silent';
  if (await hasOurOwnershipTag(archive)) return 'rotated';
  throw otherCluster(archive, `the machines at ${foreign.join(', ')} do not belong to it`, 'shut them down');
}

/** The ownership tag of a VM outlasts a rotation of the CAs. */
async function hasOurOwnershipTag({ state, files, manifest, access }: Archive): Promise<boolean> {
  const stackFile = files.find(({ path }) => path === `Pulumi.${manifest.stack}.yaml`)?.content.toString() ?? '';
  const [endpoint, certificate] = ['endpoint', 'certificate'].map((key) =>
    parseDocument(stackFile).getIn(['config', 'prox-ops:proxmox', key]),
  );
  if (typeof endpoint !== 'string') return false;
  if (typeof certificate === 'string') trustProxmoxCertificate(certificate);
  const proxmox = realClients.proxmox(endpoint, process.env.PROXMOX_VE_API_TOKEN || access.proxmoxToken);
  const rows = await listVms(proxmox).catch(onError([ProxmoxError], () => []));
  const owner = ownerIn(new StackState(state));
  return rows.some(
    ({ tags, vmid, status }) => status === 'running' && ownerByTag(tagsIn(tags), owner, vmid) === 'ours',
  );
}

/** A machine of this cluster refuses the certificate of an old archive. The next run renews it. */
function troubleOf(error: unknown): string {
  return error instanceof TalosError && !error.message.includes('expired') ? error.trouble : 'other';
}

/** Only a project can read the state in a bucket. If that is another cluster's, the project is removed again. */
async function openProject(
  project: Project,
  archive: Archive,
  isRefused: boolean,
  report: Report,
  name: string,
  place: string | undefined,
): Promise<Stack> {
  const { notes, undo } = writeProject(project, archive, process.env.PROXMOX_VE_API_TOKEN || undefined, name, place);
  try {
    useSavedAccess(project.directory, project.stackName);
    useOrganization(name, project.directory);
    trustStackCertificate(project);
    const stack = await openStack(project, true);
    const held = await heldSecrets(stack);
    const saved = new StackState(archive.state);
    const isSameCluster = held !== undefined && ownerHash(held.bundle.cluster.id) === ownerIn(saved);
    const caFingerprint = held && fingerprint(held.bundle);
    if (caFingerprint !== undefined && caFingerprint !== archive.manifest.authority && !isSameCluster)
      throw otherCluster(
        archive,
        `the state of stack ${stack.name} has ${caFingerprint}`,
        'another folder and backend',
      );
    const isRotated =
      isSameCluster &&
      (caFingerprint !== archive.manifest.authority ||
        held.bundle.certs.k8s.crt !== ownCaCertificates(saved).Kubernetes);
    takeOver(project);
    for (const note of [...notes, privateFolderText(project.directory)]) report(note);
    const warning = 'Warning: the archive is from before a rotation of the CAs.';
    if (isRotated) report(`${warning} The newer ones in the state are kept.`);
    else if (isRefused) report(withNext(warning, proxOps('secrets accept --talosconfig FILE'), ' '));
    return stack;
  } catch (error) {
    undo();
    throw error;
  }
}

async function writeSnapshot(directory: string, { manifest, etcd }: Archive): Promise<string> {
  keepSnapshotsOutOfGit(directory);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const file = join(directory, `etcd-${manifest.cluster}-${manifest.created.replaceAll(/[:.]/g, '-')}.db`);
  await writePrivately(file, etcd.read()).catch((error: unknown) => {
    throw new CommandError(
      `The files are restored, but not the state, because the etcd snapshot could not be saved as ${file}: ` +
        `${messageOf(error instanceof ReadFailure ? error.cause : error)}\nFix this, then run the same command again.`,
      ExitCode.blocked,
    );
  });
  return file;
}

function withoutProxmox({ directory, stackName }: Project, { message }: Error): CommandError {
  return new CommandError(
    withNext(
      `The files are restored, but the state must be compared with Proxmox first: ${message}`,
      `if the token has changed, write it to ${savedAccess(directory, stackName).token}, or replace the secret proxmoxToken if the stack file has it. For a new Proxmox, also correct proxmox.endpoint and proxmox.certificate in the stack file. Then run the same command again`,
    ),
    ExitCode.blocked,
  );
}

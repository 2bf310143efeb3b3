import type { Session } from '../clients/session.js';
import { isUnreachable } from '../cluster/unreachableNodes.js';
import type { Settings } from '../runtime/contract/contract.js';
import { tryRead, valueOf } from '../runtime/read.js';
import { type AcceptanceSettings, isLossAccepted } from '../storage/acceptance.js';
import { type KeptPlaces, readKeptPlaces, sortLastCopies, unconfirmedPlaces } from '../storage/dataDisk.js';
import { readStorage, type StorageSnapshot } from '../storage/guard.js';
import { type DiagnosisFacts, type NodeFacts, kubernetesNodeOf } from './facts.js';
import { isRecordedAsSafe } from '../dataDisk/custody.js';
import type { ClusterView } from '../cluster/view.js';
import type { StorageSource } from '../storage/backend.js';

/** What the preflight needs to know whether a new VM would lose data. */
export type LossSettings = AcceptanceSettings & Pick<Settings, 'rawVolumeOnSystemDisk' | 'dataMounts'>;

/**
 * Adds the facts about data for which the preflight would refuse to replace these broken nodes. Never throws.
 * @param settings absent: no loss is accepted.
 */
export async function readBrokenCopies(
  view: ClusterView,
  facts: DiagnosisFacts,
  broken: NodeFacts[],
  settings: LossSettings = {},
): Promise<void> {
  const { talos } = view.session;
  const isOffline = ({ member }: NodeFacts): boolean => {
    const node = kubernetesNodeOf(facts, member);
    return node !== undefined && isUnreachable(node);
  };
  // `rollout.acceptMissing` excuses another broken node, but not its replicas.
  const offline = broken.length > 1 ? broken.filter(isOffline) : [];
  const source: StorageSource = { view, apiUse: { by: offline.length > 0 ? 'diagnosis' : 'no one' } };
  const storage = valueOf(await tryRead(() => readStorage(source)));
  const replicated = storage?.systems.filter((system) => 'obstacles' in system);
  for (const node of offline)
    node.hasOfflineReplicas = replicated?.some((system) => system.copies(node.member.name).length > 0) ?? true;
  if (!storage) return;
  await Promise.all(broken.map(async (node) => (node.onlyCopies = await onlyCopies(talos, storage, node, settings))));
}

async function onlyCopies(
  talos: Session['talos'],
  storage: StorageSnapshot,
  { member, machine }: NodeFacts,
  settings: LossSettings,
): Promise<string[]> {
  const copies = storage.lastCopies(member.name).filter((copy) => !isLossAccepted(copy, settings));
  if (copies.length === 0 || !isRecordedAsSafe(member)) return copies.map(({ name }) => name);
  const mayAnswer = (machine?.machine ?? 'ours') === 'ours';
  const unconfirmed = unconfirmedPlaces(settings, member.name);
  const read = (): Promise<KeptPlaces> => readKeptPlaces(talos, member.address, unconfirmed.configuredPaths);
  const seen = mayAnswer ? valueOf(await tryRead(read)) : undefined;
  return sortLastCopies(copies, seen ?? unconfirmed).lost.map(({ name }) => name);
}

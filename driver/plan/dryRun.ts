import { isDeepStrictEqual } from 'node:util';
import type { Talos } from '@prox-ops/operations/clients/talos';
import {
  configurationRefusal,
  refusalOfMachine,
} from '@prox-ops/operations/preflight/rules/cluster/refusedConfiguration';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { newParts, readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import semver from 'semver';
import { withoutDecrypted } from '../../config/reading/sops';
import type { StackState } from '../engine/state/state';
import { Blocked } from '../run/exit';
import { appliedConfiguration } from './machines/compare';

export interface DryRun {
  /** Talos' reason. Undefined: it has accepted the configuration. */
  refusal?: string;
  /** The node that answered runs the minor release that gets the configuration. An older one may just not know a setting. */
  isFinal: boolean;
}

/** Each node that does not answer costs a timeout. */
const MOST_ASKED = 2;

/**
 * Lets a running node validate a configuration: the node itself, or another one of its role. Before 1.14, a dry run also refuses
 * what needs a reboot. @param release the Talos that gets the configuration. @returns undefined if no node can answer.
 */
export async function dryRun(
  talos: Talos,
  state: StackState,
  { name, role }: { name: string; role: string },
  release: string,
  configuration: string,
): Promise<DryRun | undefined> {
  const able = state
    .joinedNodes()
    .map((node) => ({ node, runs: state.releaseOf(node.name)?.talos ?? '' }))
    .filter(({ node, runs }) => node.role === role && readsNewForm(runs))
    .map(({ node, runs }) => ({ node, behind: semver.minor(release) - semver.minor(runs) }))
    .filter(({ behind }) => behind >= 0)
    .sort((a, b) => a.behind - b.behind || Number(b.node.name === name) - Number(a.node.name === name));
  for (const { node, behind } of able.slice(0, MOST_ASKED)) {
    const answer = await refusalOfMachine(talos, node, configuration);
    if (!answer) continue;
    const { refusal } = answer;
    return { ...(refusal !== undefined && { refusal: withoutDecrypted(refusal) }), isFinal: behind === 0 };
  }
  return undefined;
}

/**
 * talosctl may be newer than the node, and cannot see its disks, so a node validates, too. Nothing is known if none can answer.
 * @param node `talos` gets this configuration, and `next` is its Talos after the run. @throws Blocked if Talos refuses it.
 */
export async function refuseInvalid(
  talos: Talos,
  state: StackState,
  node: Record<'name' | 'role' | 'talos' | 'next', string>,
  configuration: string,
): Promise<void> {
  const [applied, next] = [appliedConfiguration(state, node.name) ?? '', configuration].map(documentsOf);
  if (!readsNewForm(node.talos) || !next?.some((one) => newParts(one).length > 0) || isDeepStrictEqual(applied, next))
    return;
  const { refusal, isFinal } = (await dryRun(talos, state, node, node.talos, configuration)) ?? {};
  if (refusal === undefined || !isFinal) return;
  const { message, remedy } = configurationRefusal(node.name, refusal);
  const isUpgraded = semver.minor(node.next) > semver.minor(node.talos);
  const later = isUpgraded ? ` If a setting needs Talos ${node.next}, add it after the upgrade.` : '';
  throw new Blocked(`${message}\n${remedy}${later}`);
}

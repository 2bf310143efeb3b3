import { isDeepStrictEqual } from 'node:util';
import { riskyChanges, takesEffect } from '@prox-ops/operations/methods/settings/differences';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { patchesOf } from '../../config/nodes/bootConfiguration';
import { valueAt, withValueAt, type Mapping } from '../../config/reading/values';
import type { StackConfig } from '../../config/schema';
import { differenceOf } from '../plan/machines/configuration';
import {
  editsFor,
  onlyIn,
  patchesFrom,
  settingChanges,
  type ValueChange,
} from '@prox-ops/operations/talosForm/valueChanges';
import type { MachineDifference } from '../plan/rollPlan';
import type { StackFileEdit } from '../stack/stackFile';

export interface HeldNodes {
  config: StackConfig;
  /** The machine configuration of each node with `keepConfiguration`. */
  applied: Map<string, string>;
  /** What a node would get with the release that it runs. */
  render: (config: StackConfig, node: string) => Promise<string>;
  /** The values that the stack file has as secrets. */
  encrypted: string[];
}

export interface EndOfHolds {
  /** Keys that get another value. */
  replaced: StackFileEdit[];
  /** Lists of patches, each with the entries that it gets at its end. */
  appended: [at: StackFileEdit[0], patches: Mapping[]][];
  /** What the next rollout then changes. */
  pending: MachineDifference[];
  /** The settings among these that need a drain or more. Only an edit of the owner has such a one. */
  disruptive: string[];
}

/** What prox-ops renders without being asked, and whose arrival would restart a machine or its API server. */
const UNASKED =
  /^(machine\.(kubelet\.nodeIP\.validSubnets|features\.stableHostname)|cluster\.(etcd\.advertisedSubnets|apiServer\.certSANs|network\.(cni\.name|dnsDomain)))$/;

/** Releases up to 0.8 wrote this server for a node that names none, although DHCP may give it another one. */
const GUESSED_TIME_SERVERS = ['time.cloudflare.com'];

/**
 * The edits with which the stack file can do without `keepConfiguration`. They only add to what the owner has written, so that an
 * edit that was held back becomes an ordinary one, which the next plan shows.
 */
export async function endOfHolds({ config, applied, render, encrypted }: HeldNodes): Promise<EndOfHolds> {
  const changesWith = async (edited: StackConfig): Promise<Map<string, [string, ValueChange[]]>> => {
    const changes = new Map<string, [string, ValueChange[]]>();
    for (const [name, text] of applied) {
      const next = await render(edited, name);
      changes.set(name, [next, settingChanges(documentsOf(text), documentsOf(next))]);
    }
    return changes;
  };
  const before = new Map([...(await changesWith(config))].map(([name, [, changes]]) => [name, changes]));
  const replaced = guessedKeys(config, before);
  const appended = byList(
    config,
    new Map([...before].map(([name, own]) => [name, revertingPatches(config, name, own)])),
  );
  const lists = appended.map(([at, patches]): StackFileEdit => [at, [valueAt(config, at) ?? [], patches].flat()]);
  const edited = [...replaced, ...lists].reduce(
    (all, [at, value]) => withValueAt(all, at, value) as StackConfig,
    config,
  );
  const after = [...(await changesWith(edited))];
  const pending = after.flatMap(([node, [, changes]]) =>
    changes.map((change): MachineDifference => {
      const { setting, live, next } = differenceOf(node, change, encrypted);
      return { node, of: 'configuration', setting, live, next };
    }),
  );
  const risky = after.flatMap(([node, [next]]) => riskyChanges(applied.get(node) ?? '', next));
  const disruptive = risky.filter((one) => !takesEffect('at once')(one)).map(({ name }) => name);
  return { replaced, appended, pending, disruptive: [...new Set(disruptive)] };
}

function guessedKeys({ cluster, nodes }: StackConfig, changes: Map<string, ValueChange[]>): StackFileEdit[] {
  const lacksServers = (node: string): boolean =>
    changes.get(node)?.some(({ name, live }) => name === 'machine.time.servers' && live === undefined) === true;
  const isGuess =
    isDeepStrictEqual(cluster.timeServers, GUESSED_TIME_SERVERS) && Object.keys(nodes).every(lacksServers);
  return isGuess ? [[['cluster', 'timeServers'], []]] : [];
}

/** The patches that revert what prox-ops would add to a node. What a patch adds is an edit of the owner. */
function revertingPatches(config: StackConfig, name: string, changes: ValueChange[]): Mapping[] {
  const node = config.nodes[name];
  const patches = node ? patchesOf(config, node) : [];
  const unasked = changes.filter(({ name: setting, path, live, next }) => {
    const added = onlyIn(next, live);
    const isPatched = onlyIn(added, ...patches.map((patch) => valueAt(patch, path))).length < added.length;
    return UNASKED.test(setting) && onlyIn(live, next).length === 0 && !isPatched;
  });
  // Talos appends the list of a patch, so a shorter one needs a deletion first. It refuses a CNI without a name.
  const edits = unasked.flatMap(({ live, ...change }) => [
    ...editsFor({
      ...change,
      path: change.path.slice(0, /validSubnets|name/.test(change.path.at(-1) ?? '') ? -1 : undefined),
      live: undefined,
    }),
    ...(live === undefined ? [] : editsFor({ ...change, live, next: undefined })),
  ]);
  return patchesFrom(edits);
}

/** Patches that all nodes of a role need stand once, so that a new node is like the others. */
function byList({ nodes }: StackConfig, patches: Map<string, Mapping[]>): EndOfHolds['appended'] {
  const lists = (['controlplane', 'worker'] as const).flatMap((role): EndOfHolds['appended'] => {
    const names = Object.keys(nodes).filter((name) => nodes[name]?.role === role);
    const own = names.map((name) => patches.get(name) ?? []);
    if (own.every((one) => isDeepStrictEqual(one, own[0]))) return [[['talos', 'patches', role], own[0] ?? []]];
    return names.map((name, index) => [['nodes', name, 'patches'], own[index] ?? []]);
  });
  return lists.filter(([, added]) => added.length > 0);
}

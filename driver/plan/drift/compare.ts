import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { UnexpectedOutput } from '@prox-ops/operations/clients/talosOutput';
import type { ClusterState } from '@prox-ops/operations/node/status';
import { onError } from '@prox-ops/operations/runtime/errors';
import { secrets } from '../../run/secretFilter';
import { hasProxmox } from '../../../config/nodes/metal';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { proxmoxToken } from '../../engine/access';
import type { ReadableStack } from '../../engine/directRead';
import { clusterPorts } from '../../engine/ports';
import { nestedSecrets } from '../../engine/stackSecrets';
import { HEALTH_GATE_TYPE, type StackState } from '../../engine/state';
import { compareImage, readImage } from '../machines/image';
import { configurationsOf } from '../machines/render';
import { removedNodes } from '../renamedNodes';
import type { MachineDifference } from '../rollPlan';
import { builtSchematic } from '../../engine/schematics';
import { changesByHand, hasOtherImage, hasOtherSettings } from './byHand';
import { type Drift, inOrderOfAdvice } from './drift';
import { editsOf } from './edits';
import { hostPartsByHand } from './hostParts';
import { readLive } from './readLive';
import { liveSchematic, recordedOf, type Sides } from './sides';
import { editedValues } from './values';
import { ownerIn } from '../../engine/owner';

/** How the stack file, the state and the machines differ. Every command that says so takes it from here. */
export interface Comparison {
  /** Of the nodes that have joined, by name. They have secrets. */
  sides: Map<string, Sides>;
  drifts: Drift[];
  /** Nodes whose machine or VM did not answer, although nothing explains that. */
  unread: string[];
  /** Why Proxmox did not list its VMs. */
  proxmoxTrouble?: string | undefined;
}

export interface WithValues {
  /** The old and new values of the edited Talos settings, which `drifts` only name. */
  values: () => MachineDifference[];
}

type Reading = { all: Sides[] } & Pick<Comparison, 'proxmoxTrouble'>;

interface Known {
  config: StackConfig;
  state: StackState;
  cluster: Pick<ClusterState, 'nodes' | 'lease'>;
}

/**
 * Changes nothing, and needs no preview.
 * @param what `by hand`: the caller has a preview, which shows the edits of the stack file.
 */
export async function compareCluster(
  stack: ReadableStack,
  known: Known,
  what: 'all' | 'by hand',
): Promise<Comparison & WithValues> {
  const { config, state } = known;
  const talos = clusterPorts(stack).talos(String(state.outputs()['talosconfig']));
  const plaintexts = await nestedSecrets(stack);
  const configurationOf = configurationsOf(stack, config, state, plaintexts);
  const rendered = new Map<string, string | undefined>();
  const render = async ({ wanted, recorded }: Pick<Sides, 'wanted' | 'recorded'>): Promise<void> => {
    if (recorded.configuration && !wanted.found?.keepConfiguration)
      rendered.set(wanted.name, await configurationOf(wanted.name, recorded.release));
  };
  const joined = joinedNodes(known);
  const reading = readSides(stack, known, joined, what === 'by hand');
  const [{ all, proxmoxTrouble }, ofHosts] = await Promise.all([
    reading,
    what === 'all' && hasProxmox(config) ? ofHostParts(stack, known, reading) : [],
    what === 'all' && fewAtOnce(joined, render),
  ]);
  const found = await fewAtOnce(all, async (sides): Promise<Drift[]> => {
    const { wanted, recorded, live } = sides;
    if (what === 'by hand' && hasOtherSettings(sides)) await render(sides);
    const next = rendered.get(wanted.name);
    // A machine that has the image of the stack file only waits for the state.
    const isOther = hasOtherImage(sides) && liveSchematic(live) !== builtSchematic(state, wanted.variant)?.id;
    const image = isOther
      ? await readImage(talos, recorded.node.address).catch(onError([TalosError, UnexpectedOutput], () => undefined))
      : undefined;
    const others = all.map((one) => ({ talos: one.live.talos ?? '', kubernetes: one.live.kubelet ?? '' }));
    // Its schematic shows that it has another image, also if the contents could not be read.
    const ofImage = image ? compareImage(config, wanted, image, false) : isOther ? [] : undefined;
    const byHand = changesByHand({ config, encrypted: [...plaintexts.values()], others, ofImage, next }, sides);
    const edits = what === 'all' ? editsOf(known, sides, next) : [];
    return [...edits.filter((edit) => !byHand.some((one) => isAbout(one, edit))), ...byHand];
  });
  const ofNodes = [...found.flat(), ...(what === 'all' ? membership(known) : [])];
  const drifts = secrets.clean(inOrderOfAdvice([...ofNodes, ...ofHosts]));
  const isDown = (name: string): boolean => drifts.some(({ node, of }) => node === name && of === 'power');
  const unread = all
    .filter((one) => !one.isOut && !isDown(one.wanted.name) && !isRead(one))
    .map(({ wanted }) => wanted.name);
  const values = (): MachineDifference[] =>
    secrets.clean(
      all.flatMap((one) => editedValues(one, rendered.get(one.wanted.name), drifts, [...plaintexts.values()])),
    );
  return { sides: new Map(all.map((sides) => [sides.wanted.name, sides])), drifts, unread, proxmoxTrouble, values };
}

async function ofHostParts(
  stack: ReadableStack,
  { config, state }: Known,
  reading: Promise<Reading>,
): Promise<Drift[]> {
  const proxmox = clusterPorts(stack).proxmox(config.proxmox.endpoint, await proxmoxToken(stack));
  return hostPartsByHand(proxmox, state, reading);
}

function joinedNodes({ config, state, cluster }: Known): Omit<Sides, 'live'>[] {
  const out = new Set([...(cluster.lease?.inProgress ?? []).map(({ node }) => node), ...state.halfReplacedNodes()]);
  return planCluster(config).nodes.flatMap((wanted) => {
    const recorded = recordedOf(state, wanted.name);
    return recorded ? [{ wanted, recorded, isOut: out.has(wanted.name) }] : [];
  });
}

async function readSides(
  stack: ReadableStack,
  { config, state, cluster }: Known,
  joined: Omit<Sides, 'live'>[],
  onlyReady: boolean,
): Promise<Reading> {
  const ports = clusterPorts(stack);
  const proxmox = ports.proxmox(config.proxmox.endpoint, await proxmoxToken(stack));
  const listed = hasProxmox(config)
    ? await proxmox.list().catch(onError([ProxmoxError], ({ message }) => message))
    : [];
  const [rows, proxmoxTrouble] = typeof listed === 'string' ? [undefined, listed] : [listed, undefined];
  const readers = {
    talos: ports.talos(String(state.outputs()['talosconfig'])),
    proxmox,
    rows,
    ownIds: [...state.builtNodes(), ...planCluster(config).nodes].map(({ vmId }) => vmId),
    onlyReady,
    cluster: config.cluster.name,
    owner: ownerIn(state),
  };
  const nodes = new Map(cluster.nodes.map((node) => [node.name, node]));
  const all = await fewAtOnce(joined, async (one) => ({
    ...one,
    live: await readLive(readers, one.recorded, nodes.get(one.wanted.name)),
  }));
  return { all, proxmoxTrouble };
}

function isRead({ recorded, live }: Sides): boolean {
  const isVmRead = live.row !== undefined && live.vmTrouble === undefined;
  return liveSchematic(live) !== undefined && (recorded.node.metal === true || isVmRead);
}

function isAbout(byHand: Drift, edit: Drift): boolean {
  return byHand.of === edit.of && byHand.setting === (edit.setting === 'kubelet' ? 'kubernetes' : edit.setting);
}

/** The nodes that only the stack file has, or only the cluster. */
function membership({ config, state }: Known): Drift[] {
  const about = { of: 'node', setting: 'node' } as const;
  // The health checks are the last step of a join.
  const isBuilt = (name: string): boolean =>
    recordedOf(state, name) !== undefined && state.ofNode(name).some(({ type }) => type === HEALTH_GATE_TYPE);
  const added = Object.keys(config.nodes).filter((name) => !isBuilt(name));
  return [
    ...added.map((node) => ({ node, ...about, wanted: 'present', text: 'not built yet' })),
    ...removedNodes(config, state).map(({ name: node }) => ({
      node,
      ...about,
      found: 'present',
      text: 'no longer in the stack file',
    })),
  ];
}

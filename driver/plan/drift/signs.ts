import type { ClusterView } from '@prox-ops/operations/cluster/view';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import type { DiagnosisFacts } from '@prox-ops/operations/diagnosis/facts';
import { readSigns, type SignReport } from '@prox-ops/operations/diagnosis/signs/readSigns';
import type { SystemLayer } from '@prox-ops/operations/runtime/findings/causeKinds';
import { clusterPorts } from '../../engine/access/ports';
import type { StackView } from '../../engine/view';
import { secrets } from '../../run/secretFilter';
import { planPorts } from '../ports';
import { membersOf } from './facts';
import { electionSigns } from '@prox-ops/operations/diagnosis/signs/elections';
import { rebootSigns } from '@prox-ops/operations/diagnosis/signs/reboots';

/** What the caller has found out already. */
export interface KnownTrouble {
  causes?: Diagnosed[] | undefined;
  facts?: DiagnosisFacts | undefined;
  /** Further nodes that fail. */
  nodes?: string[];
  /** No other node is read. */
  only?: string | undefined;
}

/** A cause in another layer may only be a difference from the stack file. */
const INSIDE: SystemLayer[] = ['talos', 'etcd', 'kubernetes', 'storage'];

/**
 * What the systems report about the broken and the unfinished nodes of a stack.
 * @param cluster default: that of the view. @throws CommandError without the stack file, the state or the credentials.
 */
export async function readStackSigns(
  view: StackView,
  { causes = [], facts, nodes = [], only }: KnownTrouble,
  cluster?: ClusterView,
): Promise<SignReport> {
  const { config, state } = await view.configAndState({ runsSops: false });
  const members = membersOf(config, state, false);
  const controlPlanes = members.filter(({ role }) => role === 'controlplane').map(({ name }) => name);
  const broken = causes.flatMap(({ cause: { node, layer, isDown } }) => {
    if (node === undefined) return layer === 'etcd' ? controlPlanes : [];
    return isDown || INSIDE.includes(layer) ? node : [];
  });
  const unreachable = (facts?.nodes ?? []).filter(
    ({ machine, otherUuid }) => (machine && machine.machine !== 'ours') || otherUuid !== undefined,
  );
  const withoutPower = causes.filter(({ cause }) => cause.isDown && ['host', 'power'].includes(cause.layer));
  const [read, { clock }] = [cluster ?? (await view.cluster()), clusterPorts(view.stack)];
  const elections = facts && only === undefined ? electionSigns(read.session.talos, facts, clock.now()) : [];
  const reboots = facts ? await readRebootSigns(view, only) : [];
  const report = await readSigns({
    view: read,
    clock,
    members,
    leaseNamespace: config.rollout.leaseNamespace,
    vip: config.cluster.vip,
    unwell: [...nodes, ...state.halfReplacedNodes(), ...broken],
    only,
    nodeFacts: facts?.nodes,
    unreachable: [...unreachable.map(({ member }) => member.name), ...withoutPower.flatMap(({ node }) => node ?? [])],
    redact: (text) => secrets.clean(text),
    readOwnArp: planPorts(view.stack).readArpTable,
  });
  return { ...report, signs: [...report.signs, ...(await elections), ...reboots] };
}

/** The nodes that keep rebooting, although they may pass all checks. @param only no other node is shown. */
export async function readRebootSigns(view: StackView, only?: string): Promise<SignReport['signs']> {
  const { config } = await view.configAndState({ runsSops: false });
  const now = clusterPorts(view.stack).clock.now();
  const signs = await rebootSigns(await view.cluster(), config.rollout.leaseNamespace, now);
  return signs.filter(({ node }) => (only ?? node) === node);
}

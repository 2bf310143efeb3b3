import { connect, type Session } from '../clients/session.js';
import { EtcdVersions } from '../cluster/etcdVersions.js';
import { ClusterView } from '../cluster/view.js';
import { nodeState } from '../node/status.js';
import { askedMachineOfStep, unlessDown } from '../node/unlessDown.js';
import { settingSubject } from '../preflight/rules/proxmox/lostSettings.js';
import { apiServerDowngrades } from '../preflight/rules/versions/apiServerDowngrade.js';
import { etcdTooOld } from '../preflight/rules/versions/etcdTooOld.js';
import { versionFindings } from '../preflight/rules/versions/versions.js';
import type { LifecycleInputs, NextMachine, NodeTarget, Settings } from '../runtime/contract/contract.js';
import { type Finding, findingsAbout } from '../runtime/findings/finding.js';
import { refusalsAbout, refuseBlockers } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { howToAccept, proxOps } from '../runtime/findings/remedy.js';
import { realClock } from '../runtime/time/clock.js';
import { named } from '../runtime/words.js';
import type { Step } from '../step/step.js';
import { configurationDigest } from '../talosForm/digest.js';
import { documentsOf } from '../talosForm/documents.js';
import { byHardwareAddress } from '../talosForm/mainDocument.js';
import { changesWithStaged, isSetByProxOps, lossIn, type ValueChange } from '../talosForm/valueChanges.js';
import { isAcceptedMissing, subjectOn } from '../workloads/accepted.js';
import { nextVmOf } from '../runtime/contract/nodeChange.js';
import { holds } from '../clients/kubernetesObjects.js';
import { readOtherUpgraders, upgraderFindings } from '../preflight/rules/versions/otherUpgraders.js';
import { countRemovedKinds } from '../preflight/rules/versions/removed.js';
import { person } from '../runtime/findings/ways.js';

const refusal = refusalsAbout('node');

/* A direct `pulumi up` has no plan. So it asks here what a plan asks about a node's next release and machine configuration. */

/** For the first step of a replacement. @throws Refusal. */
export async function refuseUnsupportedRelease(step: Step, { view }: { view: ClusterView }): Promise<void> {
  const next = nextVmOf(step.ctx.change)?.machine;
  if (next) refuseBlockers(await releaseFindings(view, step.node, next, step.settings, 'replace'));
}

/** For the first step of a replacement. @throws Refusal if the next machine lacks what was changed with talosctl. */
export async function refuseLostSettings(step: Step, view: ClusterView): Promise<void> {
  const { node, ctx, inputs } = step;
  const { machine: next, appliedDigest } = nextVmOf(ctx.change) ?? {};
  if (!next) return;
  const live = await view.once(readLiveUnlessDown, step);
  // A step does not get the previous configuration. If the machine has another one, all that it loses counts as a manual change.
  const isAsApplied = live?.every((text) => configurationDigest(text) === appliedDigest) ?? true;
  const changes = live && !isAsApplied ? changesOf(live, next, next.configuration) : [];
  const own = await view.node(node.name);
  const runs = own && { talos: nodeState(own).talos, kubernetes: nodeState(own).kubelet };
  const releases = (['talos', 'kubernetes'] as const).filter((part) => {
    const has = runs?.[part] ?? '';
    return has !== inputs.release?.[part] && has.localeCompare(next.release[part], 'en', { numeric: true }) > 0;
  });
  refuseLoss(step, [...changes.filter(isLost).map(({ name }) => name), ...releases]);
}

/**
 * Before the provider sends a running machine its whole configuration, as even for a label.
 * @param applied the one that it has sent before. @throws Refusal.
 */
export async function checkDirectUpdate(step: Step, applied: string, next: NextMachine): Promise<void> {
  refuseBlockers(failureFindings(next.failures.filter(({ needsNewDisk }) => !needsNewDisk)));
  const changes = changesOf(await readLive(step), next, applied);
  const images = changes.filter(
    (one) => isSetByProxOps(one) && /^(cluster\..*|machine\.kubelet)\.image$/.test(one.name),
  );
  if (images.length > 0)
    refuseBlockers(await releaseFindings(ClusterView.of(step), step.node, next, step.settings, 'apply'));
  const hasOtherImage = images.some(({ live, applied: sent }) => live !== undefined && live !== sent);
  refuseLoss(step, [...changes.filter(isLost).map(({ name }) => name), ...(hasOtherImage ? ['kubernetes'] : [])]);
}

/**
 * Before the VM of a new node is created. In a first build, no API answers, and there is no cluster that the node must fit.
 * @throws Refusal.
 */
export async function refuseNewNode(
  { node, access, settings }: Pick<LifecycleInputs, 'node' | 'access' | 'settings'>,
  next: NextMachine | undefined,
  open = (): Promise<Session> => connect(access, realClock, { patient: false }),
): Promise<void> {
  if (!next) return;
  const others = access.controlPlanes.filter((address) => address !== node.address);
  const ask = async (): Promise<Finding[]> =>
    releaseFindings(new ClusterView(await open(), others), node, next, settings, 'add');
  refuseBlockers(await ask().catch(() => []));
}

export function failureFindings(failures: NextMachine['failures']): Finding[] {
  return failures.map(({ path, message, remedy }) =>
    findingsAbout('node').blocker('failing-configuration', { object: path, message, next: person(remedy) }),
  );
}

/** What Talos, Kubernetes and etcd do not support about this release on this node, and who else would upgrade it. */
async function releaseFindings(
  view: ClusterView,
  { name, role }: Pick<NodeTarget, 'name' | 'role'>,
  { release, etcd }: Pick<NextMachine, 'release' | 'etcd'>,
  settings: Settings,
  action: 'add' | 'apply' | 'replace',
): Promise<Finding[]> {
  const [nodes, pods] = await Promise.all([view.nodes(), view.pods()]);
  const changes = [{ name, role, action, release, edits: ['configuration' as const] }];
  const own = await view.node(name);
  // A new VM may be the repair of a node that is down.
  const [removedKinds, upgraders] =
    own && holds(own, 'Ready')
      ? await Promise.all([countRemovedKinds(view.session.kubernetes), readOtherUpgraders(view.session.kubernetes)])
      : [{}, []];
  const found = [
    ...versionFindings(changes, { nodes, pods, removedKinds }),
    ...apiServerDowngrades({ changes, settings }, { nodes, pods }),
    ...upgraderFindings(changes, nodes, upgraders),
  ];
  if (etcd === undefined || action === 'apply') return found;
  const versions = new EtcdVersions(await view.etcd());
  versions.leave(name);
  return versions.start(name, etcd) ? found : [...found, etcdTooOld(name, release.talos, etcd, versions.cluster)];
}

type LiveConfigurations = [active: string, stored: string];

export function readLiveUnlessDown(step: Step): Promise<LiveConfigurations | undefined> {
  return unlessDown(askedMachineOfStep(step), 'which settings would be lost', () => readLive(step));
}

function readLive({ session: { talos }, node: { address } }: Step): Promise<LiveConfigurations> {
  return Promise.all([talos.machineConfiguration(address), talos.machineConfiguration(address, 'stored')]);
}

function changesOf([active, stored]: LiveConfigurations, next: NextMachine, applied: string): ValueChange[] {
  const { macs } = next.nics;
  const read = (text: string): ReturnType<typeof documentsOf> => byHardwareAddress(documentsOf(text), macs);
  return changesWithStaged([read(active), read(stored)], read(next.configuration), read(applied));
}

function isLost(change: ValueChange): boolean {
  const { vanishes, isIntended } = lossIn(change);
  return vanishes && !isIntended;
}

/** The values are left out, because only a plan knows which of them are secrets. */
function refuseLoss({ node: { name }, settings }: Step, lost: string[]): void {
  const subjectOf = (setting: string): string => subjectOn(name, settingSubject(setting));
  const unaccepted = lost.filter((setting) => !isAcceptedMissing(subjectOf(setting), settings));
  if (unaccepted.length === 0) return;
  throw refusal('setting-lost', {
    ...aboutNode(name),
    message: `${name} is not changed, because it would lose what the machine has and the stack file does not: ${named(unaccepted)}.`,
    remedy: `To see how to keep that: ${proxOps('plan')}\nTo let it go: ${howToAccept(unaccepted.map(subjectOf))}`,
  });
}

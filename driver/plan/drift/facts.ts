import type { DiagnosisFacts, Lists, Member } from '@prox-ops/operations/diagnosis/facts';
import { readFacts } from '@prox-ops/operations/diagnosis/readFacts';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { type NodePlan, planCluster } from '../../../config/plan';
import { type Mapping, valueAt } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { networkContains, parseNetwork } from '../../../config/values/ip';
import { savedEtcd, settingsOfSteps } from '../../engine/access/access';
import { appliedVm } from '../../engine/vms/appliedVm';
import { expiredOn } from '../../engine/access/expiry';
import { ownCaCertificates } from '../../engine/state/owner';
import { clusterPorts } from '../../engine/access/ports';
import type { StackState } from '../../engine/state/state';
import { appliedConfiguration } from '../machines/compare';
import { mappingsInList } from '../machines/documents';
import { planPorts } from '../ports';
import { readInstallations } from './installations';
import type { StackView } from '../../engine/view';

export interface StackAndState {
  config: StackConfig;
  state: StackState;
}

/** The facts about the nodes of the state. @throws CommandError without the cluster's credentials. */
export async function readClusterFacts(
  view: StackView,
  { config, state }: StackAndState,
  lists: Partial<Lists>,
): Promise<DiagnosisFacts> {
  const { stack } = view;
  const isBetweenVms = planCluster(config).controlPlanes.length === 1 && savedEtcd(stack, config) !== undefined;
  const members = membersOf(config, state, isBetweenVms);
  const installations = async (read: Lists): Promise<Map<string, string>> => {
    const found = await readInstallations(stack, read);
    // These are getting a new VM.
    for (const name of state.halfReplacedNodes()) found.delete(name);
    return found;
  };
  const settings = settingsOfSteps(stack, config);
  const expected = {
    members,
    names: [...members.map(({ name }) => name), ...Object.keys(config.nodes)],
    installations,
    expiredOn: expiredOn(state.outputs(), new Date(clusterPorts(stack).clock.now())),
    etcdSnapshot: await planPorts(stack)
      .latestSnapshot(settings.snapshotDirectory, config.cluster.name)
      .catch(() => undefined),
    leaseNamespace: config.rollout.leaseNamespace,
    settings,
    isInSubnet: (address: string): boolean => networkContains(parseNetwork(config.cluster.subnet), address),
    caCertificates: ownCaCertificates(state),
    etcdQuota: etcdQuotaOf(state, members),
  };
  return readFacts(await view.cluster(), expected, lists);
}

/** @param isBetweenVms the etcd of the only control plane is saved for its next VM, so `roll` can finish that node. */
function membersOf(config: StackConfig, state: StackState, isBetweenVms: boolean): Member[] {
  const [planned, joined] = [planCluster(config).nodes, state.joinedNodes()];
  const halfReplaced = state.halfReplacedNodes();
  const { dhcp, configureNics = true } = config.cluster;
  return state.builtNodes().map(({ name, role, address, uuid, metal, vmId, host }): Member => {
    const wanted = planned.find((node) => node.name === name);
    const isNew = !joined.some((node) => node.name === name);
    const [nic] = mappingsInList(appliedVm(state, name)?.['networkDevices']);
    return {
      name,
      role,
      address,
      ...(metal ? { metal } : { vm: { vmId, host } }),
      custody: state.custodyOf(name),
      // Until a node has joined, the state may have the address and the UUID of its next VM.
      uuid: isNew || halfReplaced.includes(name) ? undefined : uuid,
      mac: (nic?.['macAddress'] as string | undefined) ?? wanted?.nics[0]?.mac,
      mayUseDhcp: dhcp || !configureNics || wanted?.nics.length === 0,
      nextAddress: wanted?.address,
      nextHost: wanted?.host,
      isRemoved: wanted === undefined,
      isOut: halfReplaced.includes(name) || (isBetweenVms && role === 'controlplane'),
      isNew,
      gains: wanted ? gainsOf(wanted, appliedVm(state, name)) : [],
    };
  });
}

function gainsOf({ hardware }: NodePlan, vm: Mapping | undefined): NonNullable<Member['gains']> {
  const has = { disk: mappingsInList(vm?.['disks'])[0]?.['size'], memory: valueAt(vm, ['memory', 'dedicated']) };
  return (['disk', 'memory'] as const).filter((size) => hardware[size] > Number(has[size]));
}

const QUOTA = 'quota-backend-bytes';

function etcdQuotaOf(state: StackState, members: Member[]): number | undefined {
  const configuration = appliedConfiguration(state, members.find(({ role }) => role === 'controlplane')?.name ?? '');
  // Most clusters do not set it, and parsing takes time.
  if (!configuration?.includes(QUOTA)) return undefined;
  const values = documentsOf(configuration).map((document) =>
    valueAt(document, ['cluster', 'etcd', 'extraArgs', QUOTA]),
  );
  return values
    .flat()
    .map(Number)
    .find((bytes) => bytes > 0);
}

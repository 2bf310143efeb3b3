import { holds, talosAddress, type Node as KubernetesNode } from '@prox-ops/operations/clients/kubernetesObjects';
import type { EtcdMember } from '@prox-ops/operations/clients/talosOutput';
import { findingsWithout, hostsOf, type EtcdView } from '@prox-ops/operations/cluster/etcdView';
import { isDiskful, lastCopies, sameName } from '@prox-ops/operations/systems/linstor/commands';
import { counted } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { ClusterEvidence } from './clusterEvidence';
import type { Evidence } from './evidence';
import type { Leftover, FormerMachine, DeletionTarget, LeftoverVerdict } from './leftover';
import type { OwnedByStack } from './own';

export interface MemberEvidence {
  proxmox: Evidence;
  cluster: ClusterEvidence;
  own: OwnedByStack;
  /** Nodes in the logs of earlier runs of this stack, each with the run. */
  history: Map<string, string>;
}

/**
 * Members of the cluster that are not in the stack file. A member is an orphan only if no host has its machine, it does
 * not answer, and it belonged to this stack. For all others, the result has the reason why they are not deleted. Pure.
 */
export function judgeMembers(evidence: MemberEvidence): Leftover[] {
  return [...judgeNodes(evidence), ...judgeSatellites(evidence), ...judgeEtcd(evidence)];
}

function judgeNodes(evidence: MemberEvidence): Leftover[] {
  const { cluster, own } = evidence;
  return (cluster.nodes ?? [])
    .filter(({ metadata }) => !own.nodes.has(metadata.name))
    .map((node) => {
      const machine = machineOf(node);
      const { creationTimestamp } = node.metadata;
      const alive = holds(node, 'Ready') ? 'its kubelet reports it Ready' : undefined;
      const ready = node.status?.conditions?.find(({ type }) => type === 'Ready');
      return leftover('Kubernetes node', machine, judgeOne(evidence, machine, node, alive), {
        remedy: `if its machine never returns: kubectl delete node ${machine.name}`,
        proof: `not Ready (${ready ? `Ready is ${ready.status}` : 'no condition'})`,
        target: { kind: 'node', what: 'Kubernetes node', machine },
        ...(creationTimestamp !== undefined && { created: Date.parse(creationTimestamp) / 1000 }),
      });
    });
}

function judgeSatellites(evidence: MemberEvidence): Leftover[] {
  const { cluster, own } = evidence;
  const { satellites = [], resources = [] } = cluster;
  return satellites
    .filter(({ name }) => ![...own.nodes.keys()].some((node) => sameName(node, name)))
    .map((satellite) => {
      const node = cluster.nodes?.find(({ metadata }) => sameName(metadata.name, satellite.name));
      const machine = node
        ? machineOf(node)
        : { name: satellite.name.toLowerCase(), uuid: '', address: satellite.net_interfaces?.[0]?.address ?? '' };
      const held = resources.filter((one) => sameName(one.node_name, satellite.name) && isDiskful(one));
      const last = lastCopies(satellites, resources, satellite.name);
      const alive = satellite.connection_status === 'OFFLINE' ? undefined : `it is ${satellite.connection_status}`;
      const barrier = last.length === 0 ? undefined : `it holds the last UpToDate copy of ${last.join(', ')}`;
      const copies = `${counted(held.length, 'replica')}, each with another UpToDate copy`;
      return leftover('LINSTOR node', machine, judgeOne(evidence, machine, node, alive, barrier), {
        remedy:
          barrier === undefined
            ? `if its machine never returns: linstor node lost ${machine.name}`
            : `start its machine again, or restore these volumes from a backup, then linstor node lost ${machine.name}`,
        proof: `OFFLINE; ${held.length === 0 ? 'no replica on it' : copies}`,
        target: { kind: 'node', what: 'LINSTOR node', machine },
      });
    });
}

function judgeEtcd(evidence: MemberEvidence): Leftover[] {
  const { cluster, own } = evidence;
  const { etcd } = cluster;
  if (!etcd) return [];
  const [via] = [...etcd.live.values()];
  return etcd.members
    .filter(({ hostname }) => !own.nodes.has(hostname))
    .map((member) => {
      const name = member.hostname || member.id;
      const node = cluster.nodes?.find(({ metadata }) => metadata.name === name);
      const machine = node ? machineOf(node) : { name, uuid: '', address: hostsOf(member)[0] ?? '' };
      const barrier = quorumBarrier(etcd, member);
      // Only machines of this cluster can join its etcd, so a member always belonged to it.
      const judged = judgeOne(evidence, machine, undefined, cluster.answering.get(member.id), barrier, true);
      return leftover('etcd member', machine, judged, {
        remedy: `when the other members have a quorum: talosctl --nodes ${via?.address ?? 'CONTROL_PLANE'} etcd remove-member ${member.id}`,
        proof: `no answer at ${hostsOf(member).join(', ')}; the other members have a quorum`,
        target: { kind: 'node', what: 'etcd member', id: member.id, machine },
      });
    });
}

function quorumBarrier(etcd: EtcdView, member: EtcdMember): string | undefined {
  return findingsWithout(etcd, member)[0]?.message;
}

interface Judged {
  verdict: LeftoverVerdict;
  evidence: string;
  /** Replaces the usual remedy. */
  remedy?: string;
}

/**
 * @param node the Kubernetes node with this name. Its UUID shows which stack created the machine.
 * @param alive evidence that it is still alive.
 * @param barrier why it must not be removed.
 * @param ours whether it certainly belonged to this cluster.
 */
function judgeOne(
  { proxmox, own, history }: MemberEvidence,
  machine: FormerMachine,
  node: KubernetesNode | undefined,
  alive: string | undefined,
  barrier?: string,
  ours = false,
): Judged {
  const { name, uuid } = machine;
  const guest = proxmox.machines.find((one) => one.name === name || (uuid !== '' && one.uuid === uuid));
  const missing = 'not in the stack file';
  const lives = 'it still runs, so remove it with the tool that manages it';
  if (guest) {
    const evidence = `${missing}; its machine is guest ${guest.vmId} on ${guest.host}`;
    return { verdict: 'foreign', evidence, remedy: lives };
  }
  if (own.nodesInState.has(name))
    return {
      verdict: 'stale',
      evidence: `${missing}; the state still has it`,
      remedy: `remove it with ${proxOps(`roll --nodes ${name}`)}`,
    };
  if (proxmox.unknown.length > 0) return { verdict: 'unknown', evidence: proxmox.unknown.join('; ') };
  const gone = `${missing}, no guest with this name${uuid === '' ? '' : ` or UUID ${uuid}`} on any host`;
  if (alive !== undefined) return { verdict: 'foreign', evidence: `${gone}, but ${alive}`, remedy: lives };
  const proof = ours ? 'it was a member of this cluster' : proofOf(name, node, own, history);
  if (proof === undefined)
    return { verdict: 'stale', evidence: `${gone}; nothing proves that this stack created its machine` };
  if (barrier !== undefined) return { verdict: 'stale', evidence: `${gone}; ${barrier}` };
  return { verdict: 'orphan', evidence: `${gone}; ${proof}` };
}

/**
 * Proof that this stack created the machine. Our UUIDs are derived from the names of cluster and node, so the UUID of
 * the Kubernetes node decides. Without such a node, the log of an earlier run is proof.
 */
function proofOf(
  name: string,
  node: KubernetesNode | undefined,
  own: OwnedByStack,
  history: MemberEvidence['history'],
) {
  const uuid = node?.status?.nodeInfo?.systemUUID.toLowerCase();
  if (uuid !== undefined)
    return uuid === own.uuidOf(name) ? `its UUID is the one that this stack gives ${name}` : undefined;
  const run = history.get(name);
  return run === undefined ? undefined : `run ${run} of this stack had it`;
}

function machineOf(node: KubernetesNode): FormerMachine {
  const { metadata, status } = node;
  const address = talosAddress(node) ?? '';
  return { name: metadata.name, uuid: status?.nodeInfo?.systemUUID.toLowerCase() ?? '', address };
}

function leftover(
  kind: Leftover['kind'],
  { name, address }: FormerMachine,
  { verdict, evidence, remedy: own }: Judged,
  { proof, remedy, target, created }: { proof: string; remedy: string; target: DeletionTarget; created?: number },
): Leftover {
  return {
    kind,
    name,
    where: address,
    verdict,
    evidence: verdict === 'orphan' ? `${evidence}; ${proof}` : evidence,
    created,
    ...(verdict === 'orphan' && { target }),
    // Its machine may be on a host that does not answer, with the only copy of some data.
    ...(verdict !== 'orphan' && verdict !== 'unknown' && { remedy: own ?? remedy }),
  };
}

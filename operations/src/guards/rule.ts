import type { HealthReport } from '../checks/runner.js';
import type { Kubernetes } from '../clients/kubernetes.js';
import { holds } from '../clients/kubernetesObjects.js';
import type { Proxmox } from '../clients/proxmox/client.js';
import type { ProxmoxSite } from '../clients/proxmox/inventory.js';
import type { ClusterView } from '../cluster/view.js';
import type { HeldLease } from '../lease/rolloutLease.js';
import type { ClusterFacts } from '../preflight/clusterFacts.js';
import type { NodeChange, PreflightCommand, PreflightRequest } from '../preflight/request.js';
import type { Rescue } from '../preflight/rescues.js';
import type { KubernetesState } from '../preflight/snapshot.js';
import { deletesVm } from '../runtime/contract/nodeChange.js';
import { isOfARun } from '../runtime/contract/runContext.js';
import type { Finding } from '../runtime/findings/finding.js';
import { valueOf } from '../runtime/read.js';
import type { Step } from '../step/step.js';
import type { StorageSnapshot } from '../storage/guard.js';

/**
 * One row of `RULES`. Its key there is its name.
 *
 * `beforeRun` is what the preflight asks:
 * - a question, made by `withApi` or another function below.
 * - `by the driver`: it needs the stack file or the state, so its function is in driver/plan/rules/rules.ts.
 *
 * `beforeNode` is what the first step of a node asks, before the drain. A direct `pulumi up` has no preflight, and asks only this:
 * - `again`: the same question, about this node. Not for a node that is out of service or down, which the change may repair.
 * - `in a direct update`: like `again`, but only in a direct `pulumi up`.
 * - a function, if the step knows more than a plan. Several rows may name the same one, which then runs once.
 * - `never`, with the reason why a direct `pulumi up` can do without the rule.
 */
export type Rule = RuleOptions &
  (
    | { beforeRun: Question; beforeNode: 'again' | 'in a direct update' }
    | { beforeRun: Question | 'by the driver'; beforeNode: StepCheck | { never: string } }
    | { beforeRun?: undefined; beforeNode: StepCheck }
  );

interface RuleOptions {
  /** The changes that it is asked about, before the run and before a node. `every run`: also without any change. */
  concerns: 'every run' | ((change: NodeChange) => boolean);
  /** The commands that ask it. Absent: all of them. `plan` and a direct `pulumi up` count as `roll`, and a first build as `up`. */
  commands?: PreflightCommand[];
  /** In these runs, the blockers of its question are only warnings. */
  passedBy?: Rescue[];
  /** If it blocks, the findings of all other rules are left out. */
  hidesOthers?: true;
  /** It counts the copies of volumes. While a node is broken, its copies do not count, so the result may be too bleak. */
  countsCopies?: true;
  /** It sends requests to find what the deletion of a VM loses. So the planner asks it, too, before it chooses a new VM. */
  findsLosses?: true;
  /** Completes the advice of its findings, once their severity is decided. */
  advise?: (findings: Finding[], facts: RunFacts) => Finding[];
}

export type Rules = Record<string, Rule>;

/** Each function gets the request with only the changes that its rule concerns. */
export type Question =
  | { predict: (request: PreflightRequest, facts: RunFacts) => Finding[] }
  | { ask: (request: PreflightRequest, clients: Clients) => Promise<Finding[]> };

/** What was read once, for all rules. */
export interface RunFacts extends StateFacts {
  /** Undefined if Proxmox does not answer. */
  site: ProxmoxSite | undefined;
  /** Undefined before the first build. */
  cluster: ClusterFacts | undefined;
  /** The nodes that are out of service. Their VMs may be deleted, half created or new. */
  unfinished: string[];
}

/** What only a caller with Pulumi's state knows. */
export interface StateFacts {
  /** The ids of the VMs whose creation was interrupted. */
  interruptedVmIds?: number[];
  /** The nodes whose replacement was interrupted before the last check of their old VM. */
  withOldVm?: string[];
  /** What the comparison of the machines with the stack file has found. */
  compared?: Finding[];
  /** Adds to the advice of `last-copy` how the node can take its data disk to another host. */
  withWayToOtherHost?: (findings: Finding[]) => Finding[];
}

/** Each is undefined if its system does not answer. That has its own finding. */
export interface Clients {
  proxmox: () => Promise<Proxmox | undefined>;
  kubernetes: () => Promise<[Kubernetes, KubernetesState] | undefined>;
}

/** A question about the objects of Kubernetes. */
export function withApi(
  find: (request: PreflightRequest, state: KubernetesState, cluster: ClusterFacts, facts: RunFacts) => Finding[],
): Question {
  return withCluster((request, cluster, facts) => {
    const state = valueOf(cluster.snapshot.kubernetes);
    return state ? find(request, state, cluster, facts) : [];
  });
}

/** A question about the snapshot of all systems. */
export function withCluster(
  find: (request: PreflightRequest, cluster: ClusterFacts, facts: RunFacts) => Finding[],
): Question {
  return { predict: (request, facts) => (facts.cluster ? find(request, facts.cluster, facts) : []) };
}

/** A question about the hosts, guests and storages of Proxmox. It needs no cluster, so a first build asks it, too. */
export function withSite(find: (request: PreflightRequest, site: ProxmoxSite, facts: RunFacts) => Finding[]): Question {
  return { predict: (request, facts) => (facts.site ? find(request, facts.site, facts) : []) };
}

/** A question that sends requests to Proxmox. */
export function askingProxmox(find: (request: PreflightRequest, proxmox: Proxmox) => Promise<Finding[]>): Question {
  return {
    ask: async (request, clients) => {
      const proxmox = await clients.proxmox();
      return proxmox ? find(request, proxmox) : [];
    },
  };
}

/** A question that sends requests to Kubernetes. */
export function askingKubernetes(
  find: (request: PreflightRequest, kubernetes: Kubernetes, state: KubernetesState) => Promise<Finding[]>,
): Question {
  return {
    ask: async (request, clients) => {
      const api = await clients.kubernetes();
      return api ? find(request, ...api) : [];
    },
  };
}

/** What is known about a node that is about to be drained. */
export interface LeavingNode {
  lease: HeldLease;
  /** False for a physical machine, and for a VM that is gone. */
  hasVm: boolean;
  view: ClusterView;
  /** These are read once, when the first rule needs them. */
  health: () => Promise<HealthReport>;
  storage: () => Promise<StorageSnapshot>;
}

/** It is also asked for a node that is out of service or dead, and in a rollback. @throws Refusal. */
export type StepCheck = (step: Step, node: LeavingNode) => unknown;

/** Skips the check for a node without a VM. */
export function ifItHasVm(check: StepCheck): StepCheck {
  return (step, node) => node.hasVm && check(step, node);
}

/** Skips the check for a node that is out of service already, because that node must return. */
export function ifInService(check: StepCheck): StepCheck {
  return (step, node) => node.lease.wasInService && check(step, node);
}

/** Only in a direct `pulumi up`. Skips the check for a node that is out of service or down, which the change may repair. */
export function inDirectUpdate(check: StepCheck): StepCheck {
  return async (step, node) => isDirect(step) && (await isServing(step, node)) && check(step, node);
}

/** A direct `pulumi up` drains a node only to delete its VM. */
export function isDirect({ deps, ctx }: Step): boolean {
  return !isOfARun(deps.env) && deletesVm(ctx.change);
}

export async function isServing({ node: { name } }: Step, { lease, view }: LeavingNode): Promise<boolean> {
  const node = lease.wasInService ? await view.node(name) : undefined;
  return node !== undefined && holds(node, 'Ready');
}

export const ONLY_WARNS = { never: 'It only warns.' };

/** The request with the changes that the rule concerns. Undefined if it is not asked. */
export function requestFor({ concerns, commands }: Rule, request: PreflightRequest): PreflightRequest | undefined {
  if (commands && !commands.includes(request.command ?? 'roll')) return undefined;
  if (concerns === 'every run') return request;
  const changes = request.changes.filter(concerns);
  return changes.length > 0 ? { ...request, changes } : undefined;
}

/** They change the nodes one by one. */
export const ONE_BY_ONE: PreflightCommand[] = ['roll', 'reboot', 'rollback'];
/** They end with an update of the whole stack. */
export const WHOLE_STACK: PreflightCommand[] = ['roll', 'up'];

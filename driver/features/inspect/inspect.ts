import { admissionFindings } from '@prox-ops/operations/preflight/rules/pods/admission';
import { costsOf, lostBy, type Costs, type PredictedOutage } from '@prox-ops/operations/preflight/costs';
import { findProblems } from '@prox-ops/operations/guards/findProblems';
import { systemsOf, type NodeStorage } from '@prox-ops/operations/preflight/rules/storage/nodeStorage';
import { namedUpgrader } from '@prox-ops/operations/preflight/rules/versions/otherUpgraders';
import type { NodeChange, PreflightRequest } from '@prox-ops/operations/preflight/request';
import type { Clock } from '@prox-ops/operations/runtime/contract/contract';
import { distinctFindings, findingsAbout, type Finding } from '@prox-ops/operations/runtime/findings/finding';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import semver from 'semver';
import { isSupportedKubernetes } from '../../../config/releases/versions';
import { obstaclesOf } from '../adopt/obstacles';
import { omniInTalosconfig } from '../adopt/omni';
import { inspectHosts, hostGaps } from './hosts';
import {
  controlPlanesOf,
  readLiveCluster,
  withOmniEvidence,
  type Clients,
  type Gap,
  type InspectedNode,
  type LiveCluster,
} from './read';
import type { CustodyKind } from '@prox-ops/operations/runtime/contract/diskTerms';
import { unansweredApis } from '@prox-ops/operations/storage/apis';

/** The releases to upgrade to. Without them, the path between releases is not checked. */
export interface TargetReleases {
  talos?: string;
  kubernetes?: string;
}

/** The preflight of one way to upgrade all nodes. */
export interface Outlook {
  /** Nothing blocks it, and nothing essential is unchecked. */
  ready: boolean;
  blockers: Finding[];
  warnings: Finding[];
  lost: ReturnType<typeof lostBy>;
  storage: Record<string, NodeStorage[]>;
}

export interface Inspection extends Costs {
  nodes: InspectedNode[];
  target: TargetReleases;
  inPlace: Outlook;
  replacement: Outlook;
  /** Why `adopt` would refuse the cluster, as far as Kubernetes and Talos show it. */
  adoptionProblems: string[];
  notChecked: Gap[];
}

const { blocker } = findingsAbout('version');

/**
 * The preflight of `plan` for every node of a cluster, once in place and once as a replacement. Stores nothing.
 * @param talosconfig the values of the one that `clients` use.
 */
export async function inspectCluster(
  clients: Clients,
  target: TargetReleases,
  clock: Clock,
  talosconfig?: unknown,
): Promise<Inspection> {
  const live = await readLiveCluster(clients, clock);
  const { nodes, snapshot, state } = live;
  const [inPlace, replacement] = [requestOf(live, target, 'upgrade'), requestOf(live, target, 'replace')];
  // Both ways drain the same pods.
  const admission = await admissionFindings(live.kubernetes, state, inPlace);
  const notChecked = [...gapsOf(live, admission), ...hostGaps(live), ...outOfReach(target)];
  const outlook = (request: PreflightRequest): Outlook => {
    const { findings, storage } = findProblems(snapshot, request, controlPlanesOf(nodes));
    // A plan names an upgrader only when it has a release for the same nodes.
    const unnamed = (state.upgraders ?? []).filter(({ object }) => !findings.some((one) => one.object === object));
    const all = [...unsupported(nodes, target), ...findings, ...unnamed.map(namedUpgrader), ...admission].filter(
      ({ topic }) => topic !== 'reachability',
    );
    const blockers = all.filter(({ severity }) => severity === 'blocker');
    return {
      ready: blockers.length === 0 && !notChecked.some(({ essential }) => essential),
      blockers,
      warnings: [...all.filter(({ severity }) => severity === 'warning'), ...inspectHosts(live, request)],
      lost: lostBy(snapshot, request),
      storage,
    };
  };
  const omni = omniInTalosconfig(talosconfig);
  const { outages, emptyDirs } = costsOf(state, inPlace);
  return {
    nodes,
    target,
    inPlace: outlook(inPlace),
    replacement: outlook(replacement),
    emptyDirs,
    outages: [...apiOutage(nodes), ...outages],
    adoptionProblems: omni === undefined ? obstaclesOf(await withOmniEvidence(clients.talos, live)) : [omni],
    notChecked,
  };
}

function requestOf(live: LiveCluster, target: TargetReleases, action: 'upgrade' | 'replace'): PreflightRequest {
  const { nodes, settings, linstorController } = live;
  const changes = nodes.map(({ name, role, address, talos, kubernetes }): NodeChange => ({
    ...{ name, role, address, action, from: undefined, edits: ['configuration'], alwaysEvacuates: false },
    ...((target.talos ?? target.kubernetes) !== undefined && { release: { talos, kubernetes, ...target } }),

    dataDisk: { custody: assumedCustody(name, live), change: 'replace' },
    // Only the checks of Proxmox read these.
    ...{ vmId: 0, vm: {}, wanted: 'unknown' },
  }));
  return { changes, prepare: [], settings, ...(linstorController && { linstorController }) };
}

/** Only a machine that answers can show that a device is not a part of its system disk. */
function assumedCustody(node: string, { snapshot }: LiveCluster): CustodyKind {
  const disks = snapshot.disks?.[node];
  if (!disks || disks.isUnread) return 'none';
  const copies = systemsOf(snapshot).flatMap((system) => [...system.copies(node), ...system.lastCopies(node, [])]);
  const isUsed = disks.places.paths.length > 0 || copies.some(({ place }) => place === 'device');
  return isUsed ? 'ownedByVm' : 'none';
}

/** For a plan, the stack file's validation refuses these releases. */
function unsupported(nodes: InspectedNode[], target: TargetReleases): Finding[] {
  const pairs = nodes.map((node) => ({ ...node, ...target }));
  return distinctFindings(
    pairs.flatMap(({ talos, kubernetes }) => {
      if (!semver.valid(talos) || !semver.valid(kubernetes)) return [];
      const verdict = isSupportedKubernetes(talos, kubernetes);
      if (verdict.ok) return [];
      const { expected, found } = verdict;
      return verdict.wrong === 'talos'
        ? blocker('talos-unsupported', {
            ...{ object: 'Talos', expected, found },
            message: `prox-ops does not support Talos ${talos}. It needs ${expected}.`,
            next: person('Upgrade an older cluster with talosctl first; for a newer release, update prox-ops.'),
          })
        : blocker('kubernetes-unsupported', {
            ...{ object: 'Kubernetes', expected, found },
            message: `Talos ${talos} does not support Kubernetes ${kubernetes}.`,
            next: person(`Use ${expected}.`),
          });
    }),
  );
}

function apiOutage(nodes: InspectedNode[]): PredictedOutage[] {
  const [only, ...others] = nodes.filter(({ role }) => role === 'controlplane');
  if (!only || others.length > 0) return [];
  const cause = 'this is the only control plane';
  return [{ workload: 'the Kubernetes API', node: only.name, until: 'the node is back', reasons: [cause], cause }];
}

function gapsOf({ nodes, snapshot, refused, gaps }: LiveCluster, admission: Finding[]): Gap[] {
  const { etcd, storageApis, disks = {} } = snapshot;
  const unreachable = nodes.filter(({ name }) => !disks[name] || disks[name].isUnread).map(({ name }) => name);
  const gap = (essential: boolean, what: string, why: string | false | undefined): Gap[] =>
    why ? [{ what, why, essential }] : [];
  const whyNoDisks =
    unreachable.length > 0 && 'Talos did not answer, so all their data counts as being on the system disk';
  const whyNoAdmission = refused.dryRuns
    ? 'this kubeconfig may not send the dry runs that would show it'
    : admission.find(({ topic }) => topic === 'reachability')?.found;
  return [
    ...gap(true, 'etcd and the API servers', 'trouble' in etcd && whyNoEtcd(etcd.trouble)),
    ...unansweredApis(storageApis).flatMap(({ system, trouble }) => gap(true, `The volumes in ${system}`, trouble)),
    ...gap(true, [...refused.kinds].sort().join(', '), refused.kinds.size > 0 && 'this kubeconfig may not read them'),
    ...gaps,
    ...gap(false, `The disks of ${unreachable.join(', ')}`, whyNoDisks),
    ...gap(false, 'Whether a webhook or a policy refuses evictions', whyNoAdmission),
  ];
}

function whyNoEtcd(trouble: string): string {
  if (/x509:|tls:/.test(trouble))
    return 'the control planes do not accept this talosconfig. It may have expired, or belong to another cluster: see --talos-context';
  return trouble.replace(/\.$/, '');
}

function outOfReach({ talos, kubernetes }: TargetReleases): Gap[] {
  const path = { what: 'The path to a certain release', why: 'name one with --talos or --kubernetes' };
  return [
    ...((talos ?? kubernetes) === undefined ? [path] : []),
    {
      what: 'Proxmox, images and machine configurations',
      why: 'npx prox-ops adopt --dry-run checks whether they can be adopted. A disk other than the system disk counts as kept here',
    },
  ].map((gap) => ({ ...gap, essential: false }));
}

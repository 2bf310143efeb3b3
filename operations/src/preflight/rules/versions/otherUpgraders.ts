import type { V1LabelSelector } from '@kubernetes/client-node';
import type { Kubernetes } from '../../../clients/kubernetes.js';
import type { KubeObject, Node } from '../../../clients/kubernetesObjects.js';
import { nodeState } from '../../../node/status.js';
import { type Finding, findingsAbout, type WayOut } from '../../../runtime/findings/finding.js';
import { person } from '../../../runtime/findings/ways.js';
import { named } from '../../../runtime/words.js';
import { selects } from '../../../scheduler/selectors.js';
import type { NodeChange } from '../../request.js';

const { blocker, warning } = findingsAbout('version');

const TUPPR = 'tuppr.home-operations.com';
const NAMES = { talos: 'Talos', kubernetes: 'Kubernetes' };

/** An object by which a controller in the cluster keeps the nodes on a release. */
export interface OtherUpgrader {
  controller: 'tuppr' | 'system-upgrade-controller';
  /** `TalosUpgrade talos` */
  object: string;
  of: keyof typeof NAMES;
  /** Undefined if it has not resolved its channel yet. */
  version: string | undefined;
  /** Absent: all nodes. */
  nodeSelector?: V1LabelSelector | undefined;
  /** Nodes that it skips until it starts again. */
  completed?: string[] | undefined;
  /** It installs nothing until someone resumes or resets it. */
  isIdle: boolean;
  /** The kubectl command that stops it. */
  stop: string;
}

interface TupprUpgrade extends KubeObject {
  spec?: Partial<Record<OtherUpgrader['of'], { version?: string }>> & { nodeSelector?: V1LabelSelector };
  status?: { phase?: string; completedNodes?: string[] };
}

interface UpgradePlan extends KubeObject {
  spec?: { version?: string; upgrade?: object };
  status?: { latestVersion?: string };
}

export async function readOtherUpgraders(kubernetes: Kubernetes): Promise<OtherUpgrader[]> {
  const [ofTalos = [], ofKubernetes = [], plans = []] = await Promise.all([
    kubernetes.list<TupprUpgrade>(`/apis/${TUPPR}/v1alpha1/talosupgrades`),
    kubernetes.list<TupprUpgrade>(`/apis/${TUPPR}/v1alpha1/kubernetesupgrades`),
    kubernetes.list<UpgradePlan>('/apis/upgrade.cattle.io/v1/plans'),
  ]);
  return [
    ...ofTalos.map((one) => fromTuppr('talos', one)),
    ...ofKubernetes.map((one) => fromTuppr('kubernetes', one)),
    ...plans.flatMap(fromPlan),
  ];
}

function fromTuppr(of: OtherUpgrader['of'], { metadata, spec, status }: TupprUpgrade): OtherUpgrader {
  return {
    controller: 'tuppr',
    object: `${NAMES[of]}Upgrade ${metadata.name}`,
    of,
    version: spec?.[of]?.version,
    nodeSelector: spec?.nodeSelector,
    completed: status?.completedNodes,
    // Any value suspends it, also "false".
    isIdle: metadata.annotations?.[`${TUPPR}/suspend`] !== undefined || status?.phase === 'Failed',
    stop: `kubectl annotate ${of}upgrade ${metadata.name} ${TUPPR}/suspend=true`,
  };
}

/**
 * A Plan can run any job, so only its image and arguments show what it upgrades: `tnu` is a common wrapper of talosctl. Its
 * selector is ignored, because it usually matches only the nodes that have another release, as they will after our rollout.
 */
function fromPlan({ metadata: { name, namespace }, spec, status }: UpgradePlan): OtherUpgrader[] {
  const job = JSON.stringify(spec?.upgrade ?? {});
  const of = job.includes('upgrade-k8s') ? 'kubernetes' : /talos|\btnu\b/i.test(job) ? 'talos' : undefined;
  if (of === undefined) return [];
  return [
    {
      controller: 'system-upgrade-controller',
      object: `Plan ${namespace}/${name}`,
      of,
      version: spec?.version ?? status?.latestVersion,
      isIdle: false,
      stop: `kubectl delete plans.upgrade.cattle.io ${name} --namespace ${namespace}`,
    },
  ];
}

/** About the upgraders that look after a part which these changes give another release. */
export function upgraderFindings(
  changes: Pick<NodeChange, 'name' | 'release'>[],
  nodes: Node[],
  upgraders: OtherUpgrader[],
): Finding[] {
  return upgraders.flatMap((upgrader) => {
    const { controller, object, of, nodeSelector, isIdle } = upgrader;
    const upgraded = changes.flatMap(({ name, release }) => {
      const node = nodes.find(({ metadata }) => metadata.name === name);
      if (!node || !release) return [];
      const { talos, kubelet } = nodeState(node);
      if (isSame(release[of], of === 'talos' ? talos : kubelet)) return [];
      if (nodeSelector && !selects(nodeSelector, node.metadata.labels)) return [];
      return { name, gets: release[of], wanted: wantedOn(node, upgrader) };
    });
    if (upgraded.length === 0 || isIdle) return [];
    const undone = upgraded.filter(({ gets, wanted }) => wanted !== undefined && !isSame(gets, wanted));
    const [first] = undone;
    // With the same release, it upgrades these nodes, too. Two nodes that are away at once can cost etcd's quorum.
    if (!first) return { ...namedUpgrader(upgrader), severity: 'blocker' };
    const names = named([...new Set(undone.map(({ name }) => name))]);
    const isSkipped = undone.every(({ name }) => upgrader.completed?.includes(name));
    const when = isSkipped ? ' once its object changes or a node is added' : '';
    return blocker('other-upgrader-disagrees', {
      object,
      expected: first.gets,
      found: first.wanted ?? '',
      message: `${controller} would undo the upgrade of ${names} to ${NAMES[of]} ${first.gets}${when}, because its ${object} asks for ${first.wanted}.`,
      next: howToStop(upgrader),
    });
  });
}

/** About an upgrader that wants no other release than ours, as far as is known. */
export function namedUpgrader(upgrader: OtherUpgrader): Finding {
  const { controller, object, of, version, isIdle } = upgrader;
  const when = isIdle ? ' once it is resumed' : '';
  return warning('other-upgrader', {
    object,
    message: `${controller} installs ${NAMES[of]}${version ? ` ${version}` : ''} with its ${object}${when}, and does not wait for prox-ops. Both could take a node down at the same time.`,
    next: isIdle ? person('Remove it before prox-ops upgrades this cluster.') : howToStop(upgrader),
  });
}

function howToStop({ stop }: OtherUpgrader): WayOut {
  return person(`If Flux or Argo CD applies that object, remove it from Git. Otherwise, run: ${stop}`);
}

function wantedOn({ metadata }: Node, { controller, of, version }: OtherUpgrader): string | undefined {
  const own = controller === 'tuppr' && of === 'talos' ? metadata.annotations?.[`${TUPPR}/version`] : undefined;
  return [own, version].find(Boolean);
}

function isSame(one: string, other: string): boolean {
  return one.replace(/^v/, '') === other.replace(/^v/, '');
}

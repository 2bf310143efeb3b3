import type { Settings } from '../../../runtime/contract/contract.js';
import { packagePath } from '../../../runtime/files/packagePath.js';
import { type Finding, findingsAbout, type WayOut } from '../../../runtime/findings/finding.js';
import { forSameNodes, howToAccept } from '../../../runtime/findings/remedy.js';
import { command, withText } from '../../../runtime/findings/ways.js';
import { CONTROL_PLANE } from '../../../talosForm/places.js';
import { isAcceptedMissing } from '../../../workloads/accepted.js';
import { effectsOf, keepsRelease, type Method } from '../../../runtime/contract/nodeChange.js';
import { type NodeChange, type PreflightRequest, keepsConfiguration } from '../../request.js';
import type { KubernetesState } from '../../snapshot.js';
import { Fleet, parse, type Versioned } from './fleet.js';

const { blocker, warning } = findingsAbout('version');

type Change = Versioned & Method & Pick<NodeChange, 'metal' | 'edits'>;

/** What decides whether the API servers may go back. */
export interface DowngradeRequest extends Pick<PreflightRequest, 'command' | 'lastUpgraded'> {
  changes: Change[];
  settings: Settings;
}

/**
 * A new VM gets the same data in etcd, so Kubernetes supports the way back only while an API server still has the older minor
 * release. After that, it blocks until the owner names it. But a control plane whose upgrade has just failed must return: until
 * a worker has the newer release, nothing depends on it.
 * @param unfinished the nodes that are out of service.
 */
export function apiServerDowngrades(
  { changes, settings, command: running, lastUpgraded }: DowngradeRequest,
  { nodes, pods }: Pick<KubernetesState, 'nodes' | 'pods'>,
  unfinished: string[] = [],
): Finding[] {
  const fleet = new Fleet(nodes, pods, unfinished);
  const workers = nodes.flatMap(({ metadata: { name, labels = {} } }) => (CONTROL_PLANE in labels ? [] : name));
  const kubelets = new Map([...fleet.kubelets].map(([name, text]) => [name, parse(text)?.minor ?? NaN]));
  const hasJustFailed = (name: string, older: number): boolean => {
    if (workers.some((worker) => kubelets.get(worker)! > older)) return false;
    const isUnderWay = [...kubelets.values()].some((minor) => minor <= older);
    return unfinished.includes(name) || (running === 'rollback' && (isUnderWay || name === lastUpgraded));
  };
  return changes.filter(replacesApiServer).flatMap((change): Finding | [] => {
    const { name, release } = change;
    const [oldest, next] = [fleet.oldest(fleet.apiServers), parse(release?.kubernetes)];
    fleet.apply(change);
    if (!release || !oldest || !next || next.minor >= oldest.minor) return [];
    const subject = `kubernetes:v1.${oldest.minor}-to-v1.${next.minor}`;
    const about = { node: name, object: 'Kubernetes', found: `${oldest.text} -> ${release.kubernetes}` };
    const way = insteadOfDowngrade(release.talos, oldest.text);
    const path = `from Kubernetes ${oldest.text} to ${release.kubernetes}`;
    if (isAcceptedMissing(subject, settings) || hasJustFailed(name, next.minor)) {
      // `versionFindings` refuses it in place.
      if (change.part !== undefined) return [];
      const message = `${name} goes back ${path}, which may not understand what the newer release has written to etcd.`;
      return warning('api-server-downgrade', { ...about, message, next: way });
    }
    return blocker('api-server-downgrade', {
      ...about,
      message: `${name} cannot go back ${path}, because all API servers run the newer release, and the older one may not understand what they have written to etcd.`,
      next: withRisk(way, change, subject),
    });
  });
}

/** No flag allows an older minor release in place. */
function withRisk(way: WayOut, { part, metal }: Change, subject: string): WayOut {
  if (part === undefined) return withText(way, `To take that risk: ${howToAccept([subject])}`);
  const replace = forSameNodes(`roll --strategy replace --set rollout.acceptMissing=${subject}`);
  return metal ? way : withText(way, `To take that risk, with new VMs: ${replace}`);
}

/** Even new settings name the images of the node's release, unless a later change gives it that release. */
function replacesApiServer(change: Change): boolean {
  const { role, part } = change;
  if (role !== 'controlplane') return false;
  return part === undefined
    ? !(effectsOf(change).vm === 'kept' && (keepsRelease(change) || keepsConfiguration(change)))
    : part === 'control plane';
}

export function insteadOfDowngrade(talos: string, running: string): WayOut {
  return withText(
    command('keep the newer release', 'release', talos, '--kubernetes', running),
    `The safe way back needs a snapshot from before the upgrade: ${packagePath('docs/backup.md#rebuild-from-an-etcd-snapshot')}`,
  );
}

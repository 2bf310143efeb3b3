import { etcdTooOld, NEWER_ETCD } from '@prox-ops/operations/preflight/rules/versions/etcdTooOld';
import { EtcdVersions, isOlderEtcd } from '@prox-ops/operations/cluster/etcdVersions';
import type { EtcdView } from '@prox-ops/operations/cluster/etcdView';
import { type Finding, findingsAbout, type WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { person, command, withText } from '@prox-ops/operations/runtime/findings/ways';
import { etcdOf } from '../../../config/releases/etcd';
import type { StackConfig } from '../../../config/schema';
import { firstOfSeparateUpgrades } from '../../../config/planner/planner';
import type { PlannedNode } from '../rollPlan';
import { deletesVm, getsNewVm } from '@prox-ops/operations/runtime/contract/nodeChange';

const { warning } = findingsAbout('version');

type EtcdChange = Pick<PlannedNode, 'name' | 'action' | 'to'> &
  Partial<Pick<PlannedNode, 'role' | 'from' | 'differences'>>;

/** Blocks control planes whose etcd would be too old to start, and warns at the one after which there is no way back. */
export function etcdPathFindings(view: EtcdView, config: StackConfig, nodes: EtcdChange[]): Finding[] {
  const versions = new EtcdVersions(view);
  return nodes.flatMap(({ name, action, to }) => {
    const before = versions.cluster;
    const about = { node: name, object: 'etcd' };
    if (deletesVm({ action })) versions.leave(name);
    const keepsEtcd = action !== 'upgrade' && !getsNewVm({ action });
    const own = keepsEtcd ? undefined : etcdOf(config, name, to);
    if (own !== undefined && !versions.start(name, own)) return etcdTooOld(name, to, own, versions.cluster);
    if (!isOlderEtcd(before, versions.cluster)) return [];
    return warning('etcd-no-way-back', {
      ...about,
      found: `etcd ${before} -> ${versions.cluster}`,
      message: `Once ${name} is ${action === 'remove' ? 'removed' : 'upgraded'}, the control planes cannot be rolled back, because etcd then goes from ${before} to ${versions.cluster}.`,
      next: withText(howToTry(name, nodes), `Details: ${NEWER_ETCD}`),
    });
  });
}

/** How the owner tries the new Talos before the last control plane gets it. */
function howToTry(last: string, nodes: EtcdChange[]): WayOut {
  const others = nodes.filter(({ name, from, to }) => name !== last && from !== undefined && from !== to);
  const trial = others.find(({ role }) => role === 'worker') ?? others[0];
  if (!trial) return person('Make a backup first.');
  // A kubelet must not be newer than the API servers, so the planner would refuse that node.
  const first = firstOfSeparateUpgrades(trial.differences ?? []);
  return first
    ? command(
        'upgrade Talos and Kubernetes separately, so that you can try Talos on one node',
        'release',
        first.talos,
        '--kubernetes',
        first.kubernetes,
      )
    : command(`try the release on ${trial.name} first`, 'roll', '--nodes', trial.name);
}

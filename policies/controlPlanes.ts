import { counted } from '@prox-ops/operations/runtime/words';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { controlPlanesPerHost } from '../config/values/capacity';
import { isGoodForQuorum } from '../config/nodes/conditions';
import { stackPolicy } from './support/define';
import { stackFacts } from './support/facts';
import { isControlPlane, nodeResources, nodeVms, plannedHost } from './support/nodes';

export const oddControlPlanes = stackPolicy(
  'odd-control-planes',
  'An even number of control planes survives only as many failures as one fewer.',
  ({ stack, report }) => {
    const vms = nodeVms(stack);
    const roles = nodeResources(stack).flatMap(({ metal }) => metal ?? []);
    const count = vms.filter(isControlPlane).length + roles.filter((role) => role === 'controlplane').length;
    if (vms.length + roles.length === 0 || isGoodForQuorum(count)) return;
    report(
      `The cluster would have ${counted(count, 'control plane')}, but etcd needs an odd number to keep a ` +
        'majority. Add or remove one in prox-ops:nodes.',
    );
  },
);

export const controlPlanesOnDifferentHosts = stackPolicy(
  'control-planes-on-different-hosts',
  'Control planes on one Proxmox host fail together, and etcd loses its quorum.',
  ({ stack, report }) => {
    const controlPlanes = nodeVms(stack).filter(isControlPlane);
    const byHost = Map.groupBy(controlPlanes, plannedHost);
    const { removedHosts = [] } = runContext().found ?? {};
    const hosts = stackFacts()?.proxmox.hosts.filter(({ name }) => !removedHosts.includes(name)).length ?? byHost.size;
    const most = controlPlanesPerHost(controlPlanes.length, hosts);
    for (const [host, vms] of byHost) {
      const names = vms.map(({ name }) => name);
      if (names.length <= most) continue;
      report(
        `${names.join(', ')}: These control planes would fail together, because ${names.length} of them are ` +
          `on ${host}. Move one in prox-ops:nodes: with ${counted(hosts, 'host')}, each may have ${most}.`,
        vms.at(-1)?.resource.urn,
      );
    }
  },
);

import { packagePath } from '../../../runtime/files/packagePath.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { person } from '../../../runtime/findings/ways.js';

export const NEWER_ETCD = `${packagePath('docs/control-planes.md')}#a-newer-etcd`;

/** @param own the version of etcd that the node has with this Talos. */
export function etcdTooOld(node: string, talos: string, own: string, cluster: string | undefined): Finding {
  return findingsAbout('version').blocker('etcd-too-old', {
    node,
    object: 'etcd',
    expected: `etcd ${cluster} or newer, because an older one cannot start in this cluster`,
    found: `etcd ${own} with Talos ${talos}`,
    message: `etcd would not start on ${node}, because Talos ${talos} has etcd ${own}, and the cluster already runs ${cluster}.`,
    next: person(`Give ${node} a release with etcd ${cluster}: ${NEWER_ETCD}`),
  });
}

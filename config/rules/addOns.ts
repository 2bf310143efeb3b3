import { Problem } from '../problem';
import { rule, type Rule } from './rule';

/** The first CNI and the first GitOps tool. */
export const ADD_ON_RULES: Rule[] = [
  // Chart of the first Cilium.
  rule(['cluster', 'cilium'], ({ cluster, cilium }) => {
    if (cluster.cni !== 'cilium' || cilium) return [];
    return [new Problem(['cilium'], 'chart and values, because cluster.cni is cilium', 'none')];
  }),

  rule(['cilium'], ({ cilium }) => {
    if (cilium?.chart.startsWith('oci://') !== true || cilium.version !== undefined) return [];
    return [new Problem(['cilium', 'version'], 'a version, because the chart comes from a registry', 'none')];
  }),

  // Helm would treat the URL of a repository as that of an archive.
  rule(['cilium'], ({ cilium }) => {
    if (cilium === undefined || !/^https?:/.test(cilium.chart) || cilium.chart.endsWith('.tgz')) return [];
    return [new Problem(['cilium', 'chart'], 'the address of a chart archive (.tgz)', cilium.chart)];
  }),

  // Without its key, anyone on the way could pretend to be the Git server, and install anything in the cluster.
  rule(['gitops'], ({ gitops }) => {
    if (!gitops) return [];
    const { hostname, port, protocol } = new URL(gitops.repository);
    const at = ['gitops', 'knownHosts'];
    if (protocol === 'https:' && gitops.knownHosts !== undefined)
      return [new Problem(at, 'no key of a server, because the repository uses https', 'one')];
    if (protocol === 'https:' || gitops.knownHosts !== undefined) return [];
    const command = `ssh-keyscan ${port === '' ? '' : `-p ${port} `}${hostname}`;
    return [new Problem(at, `the output of \`${command}\`, because the repository uses ssh`, 'none')];
  }),
];

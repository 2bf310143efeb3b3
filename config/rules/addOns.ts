import { normalize } from 'node:path';
import { FIRST_GITOPS } from '@prox-ops/operations/addOns/firstGitOps';
import { FIRST_CNI } from '@prox-ops/operations/addOns/firstRelease';
import { named } from '@prox-ops/operations/runtime/words';
import { isInProject } from '../reading/patchFiles';
import { Problem } from '../problem';
import type { BootstrapEntry } from '../shapes/bootstrap';
import { claimedTwice, rule, type StackFileRule } from './rule';

/** The first CNI, the first GitOps tool, and what is installed between them. */
export const ADD_ON_RULES: StackFileRule[] = [
  // Chart of the first Cilium.
  rule(['cluster', 'cilium'], function* ({ cluster, cilium }) {
    if (cluster.cni === 'cilium' && !cilium)
      yield new Problem(
        ['cilium'],
        'chart and values, because cluster.cni is cilium',
        'none',
        'The cluster would have no pod network, because cluster.cni is cilium and prox-ops:cilium is missing. ' +
          'Add it, with chart and values.',
      );
  }),

  rule(['cilium'], function* ({ cilium }) {
    if (!cilium) return;
    if (cilium.chart.startsWith('oci://') && cilium.version === undefined)
      yield new Problem(
        ['cilium', 'version'],
        'a version, because the chart comes from a registry',
        'none',
        'The chart comes from a registry, so each build could install another version of Cilium. Set cilium.version.',
      );
    // Helm would treat the URL of a repository as that of an archive.
    if (/^https?:/.test(cilium.chart) && !cilium.chart.endsWith('.tgz'))
      yield new Problem(['cilium', 'chart'], 'the address of a chart archive (.tgz)', cilium.chart);
  }),

  // Without its key, anyone on the way could pretend to be the Git server, and install anything in the cluster.
  rule(['gitops'], function* ({ gitops }) {
    if (!gitops) return;
    const { hostname, port, protocol } = new URL(gitops.repository);
    const command = `ssh-keyscan ${port === '' ? '' : `-p ${port} `}${hostname}`;
    if (protocol === 'https:' && gitops.knownHosts !== undefined)
      yield new Problem(
        ['gitops', 'knownHosts'],
        'no key of a server, because the repository uses https',
        'one',
        'knownHosts has no effect, because the repository uses https. Remove it.',
      );
    if (protocol !== 'https:' && gitops.knownHosts === undefined)
      yield new Problem(
        ['gitops', 'knownHosts'],
        `the output of \`${command}\`, because the repository uses ssh`,
        'none',
        'The cluster could not verify the Git server, because the repository uses ssh and knownHosts is missing. ' +
          `Set it to the output of: ${command}`,
      );
  }),

  rule(['bootstrap'], function* ({ bootstrap = [] }) {
    for (const [index, entry] of bootstrap.entries()) yield* entryProblems(entry, ['bootstrap', index]);
  }),

  rule(['bootstrap', 'cluster', 'gitops'], ({ bootstrap = [], cluster, gitops }) => {
    const own = [
      ...(cluster.cni === 'cilium' ? [{ ...FIRST_CNI, by: 'cluster.cni' }] : []),
      ...(gitops ? [{ ...FIRST_GITOPS[gitops.tool], by: 'prox-ops:gitops' }] : []),
    ];
    return claimedTwice('manifest or Helm release', [
      ...own.map(({ namespace, name, by }) => ({ at: [], value: `${namespace}/${name}`, owner: by })),
      ...bootstrap.flatMap(({ manifest, namespace = '', name }, index) => {
        const value = manifest ?? (name && `${namespace}/${name}`);
        return value === undefined ? [] : { at: ['bootstrap', index], value, owner: `entry ${index}` };
      }),
    ]);
  }),
];

function* entryProblems(entry: BootstrapEntry, at: PropertyKey[]): Generator<Problem> {
  const { manifest, chart } = entry;
  const others = Object.keys(entry).filter((key) => key !== 'manifest');
  const missing = (['name', 'namespace', 'version'] as const).filter((key) => entry[key] === undefined);
  if ((manifest === undefined) === (chart === undefined))
    yield new Problem(at, 'either manifest or chart', chart === undefined ? 'neither' : 'both');
  else if (manifest !== undefined && others.length > 0)
    yield new Problem(
      at,
      'no settings of a chart with a manifest',
      others.join(', '),
      `A manifest is applied as it is, without the settings of a chart. Remove ${named(others)} from this entry.`,
    );
  else if (chart !== undefined && missing.length > 0)
    yield new Problem(
      at,
      'name, namespace and version with a chart',
      `no ${missing.join(', ')}`,
      `This chart cannot be installed without its name, namespace and version. Add ${named(missing)} to this entry.`,
    );
  else
    for (const key of ['manifest', 'values'] as const)
      if (!isInProject(normalize(entry[key] ?? '')))
        yield new Problem([...at, key], 'a relative path within the folder of the stack file', String(entry[key]));
}

/** What `import ... from 'prox-ops'` gives. Loading it reads no stack and creates no resource. See docs/library.md. */
export { Cluster } from './cluster';
export type { ClusterFacts, ClusterNode, ClusterOptions } from './cluster';

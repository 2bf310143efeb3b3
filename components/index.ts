/** What `import ... from 'prox-ops'` gives. Loading it reads no stack and creates no resource. See docs/library.md. */
// An import would stay in the declarations, which the user's compiler reads.
// eslint-disable-next-line @typescript-eslint/no-require-imports
require('@prox-ops/operations/runtime/requireNode');
export { Cluster } from './cluster';
// Only the types: a part that is constructed alone would lack the guards of the others.
export type { ClusterFacts, ClusterNode, ClusterOptions, NodeMember, TemplateMember } from './publicTypes';
export type { ConfigurationResource, TalosSecrets, VmResource } from './publicTypes';

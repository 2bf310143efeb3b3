/** What `import ... from 'prox-ops/driver'` gives. See docs/script.md. */
// An import would stay in the declarations, which the user's compiler reads.
// eslint-disable-next-line @typescript-eslint/no-require-imports
require('@prox-ops/operations/runtime/requireNode');
export { ClusterStack } from './clusterStack';
export { ProxOpsError } from './error';
export { ExitCode } from '../run/exitCode';
export * from './options';
export * from '../run/results';
export type { StackFile, StackFileNode } from '../../config/stackFileType';

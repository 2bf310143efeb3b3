/** What `import ... from 'prox-ops/driver'` gives. See docs/script.md. */
import '@prox-ops/operations/runtime/requireNode';
export { ClusterStack } from './clusterStack';
export { ProxOpsError } from './error';
export { ExitCode } from '../run/exitCode';
export * from './options';
export * from '../run/results';
export type { StackFile, StackFileNode } from '../../config/stackFileType';

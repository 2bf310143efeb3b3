/** What `import ... from 'prox-ops/driver'` gives. See docs/script.md. */
export { ClusterStack } from './clusterStack';
export { ProxOpsError } from './error';
export { ExitCode } from '../run/exitCode';
export * from './options';
export * from '../run/results';
export type { StackFile, StackFileNode } from '../../config/stackFileType';

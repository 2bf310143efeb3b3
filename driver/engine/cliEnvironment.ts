/**
 * The environment for a call of the Pulumi CLI. After each step of a preview, the engine serializes the whole state and
 * discards it, so its time grows with the square of the cluster's size. Without checkpoints it does that once, at the end.
 * An update must have them all.
 */
export function cliEnvironment([command]: string[], environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return command === 'preview' ? { ...environment, PULUMI_SKIP_CHECKPOINTS: 'true' } : environment;
}

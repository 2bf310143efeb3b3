import type { ConfirmablePlan, NextNode, RunEvent } from '../run/results';

type Answer = boolean | Promise<boolean>;

export interface ClusterStackOptions {
  /** The project's folder. Default: the working directory, or a parent of it. */
  cwd?: string | undefined;
  /** `STACK` or `ORG/PROJECT/STACK`. Default: `PULUMI_STACK`, or the only stack. */
  stack?: string | undefined;
  /** Variables for this stack's commands, in addition to `process.env`. `undefined` removes one. */
  env?: Record<string, string | undefined> | undefined;
  /** Gets each line that a command prints on standard error, such as a warning about the stack file. */
  onWarning?: ((line: string) => unknown) | undefined;
}

export interface StackCallOptions {
  /** Stops the command like one Ctrl-C: a node that is being changed first returns to service, or is finished. */
  signal?: AbortSignal | undefined;
}

export interface StackHealthOptions extends StackCallOptions {
  /** Check only this node. */
  node?: string | undefined;
  /** Repeat the checks until they pass, or until the cluster stops making progress. */
  wait?: boolean | undefined;
}

export interface StackReleaseOptions extends StackCallOptions {
  /** Like `v1.13.9`. Default: unchanged. Without `kubernetes` either, both are the pinned ones, if these are newer. */
  talos?: string | undefined;
  /** Like `v1.35.4`. */
  kubernetes?: string | undefined;
  /** Revert a release that no node runs yet. */
  undo?: boolean | undefined;
}

export interface StackKubeconfigOptions extends StackCallOptions {
  /** Of the cluster, the user and the context in it. */
  name?: string | undefined;
}

export interface StackCheckOptions extends StackCallOptions, StackPolicyOptions {
  /** Check the changes as `roll` applies them, one node at a time. */
  roll?: boolean | undefined;
}

export interface StackBackupOptions extends StackCallOptions {
  /** A new file, a folder or an S3 address. Default: `backup.destination`. */
  file?: string | undefined;
  /** Encrypt for these age recipients. Default: `backup.recipients`, or the stack's passphrase for backups. */
  recipient?: readonly string[] | undefined;
  /** Encrypt with the passphrase in this file instead. */
  passphraseFile?: string | undefined;
}

export interface StackPlanOptions extends StackCallOptions {
  /** Change only these nodes. */
  nodes?: readonly string[] | undefined;
  /** Give these nodes a new VM even if they are up to date, and change no others. */
  replace?: readonly string[] | undefined;
  /** Change only nodes of this role. */
  role?: 'controlplane' | 'worker' | undefined;
  /** Stop after this many nodes. */
  maxNodes?: number | undefined;
  /** Replace up to this many workers at once, when it is safe. */
  parallel?: number | undefined;
  /** Default: `rollout.strategy` of the stack file. */
  strategy?: 'auto' | 'replace' | 'in-place' | undefined;
  /** Allow an upgrade to another major release of Talos. */
  approveMajor?: boolean | undefined;
  /** Settings for this call only, like `{ 'linstor.settleTimeout': '45m' }`. */
  set?: Record<`${'rollout' | 'linstor'}.${string}`, string | number | boolean> | undefined;
}

export interface StackRunOptions extends StackCallOptions {
  /** Gets each event of the run, in order. The run does not wait for it. If it throws, the run stops cleanly. */
  onEvent?: ((event: RunEvent) => unknown) | undefined;
  /** The reason for this run, which the event log records. */
  reason?: string | undefined;
}

export interface StackPolicyOptions {
  /** Skips the built-in policies for at most 30 days: `YYYY-MM-DD: why they are skipped`. */
  skipPolicies?: string | undefined;
}

export interface StackUpOptions extends StackRunOptions, StackPolicyOptions {
  /** Answers what the command would ask at a terminal, such as before a deletion. Without it, nothing is deleted. */
  confirm?: ((question: string) => Answer) | undefined;
}

export interface StackAbortOptions extends StackRunOptions, Pick<StackUpOptions, 'confirm'> {
  /** Default: every node that is out of service. */
  node?: string | undefined;
}

export interface StackRollbackOptions extends StackRunOptions, StackPolicyOptions {
  node: string;
  /** Gets the question that a terminal would show. It names the release, and says whether the node gets a new VM. */
  confirm: (question: string) => Answer;
}

export interface StackRollOptions extends StackPlanOptions, StackRunOptions, StackPolicyOptions {
  /**
   * Gets the plan before the first change. The run continues only after `true`, and then does only what that plan shows.
   * It is not called if there is nothing to do.
   */
  confirm: (plan: ConfirmablePlan) => Answer;
  /** Is awaited before each change of a node, while no node is out of service. The run continues only after `true`. */
  beforeNode?: ((node: NextNode) => Answer) | undefined;
  /** Is awaited after each change of a node, also the last, once it has passed its health checks. The run continues only after `true`. */
  afterNode?: ((node: NextNode) => Answer) | undefined;
  /** Start nodes only in `rollout.windows`, obey every pause, and try no release again that was rolled back. */
  unattended?: boolean | undefined;
  /** Start a node only if it should finish within this time: seconds, or a duration like `3h`. */
  timeLimit?: number | string | undefined;
  /** Flux Kustomizations to suspend. Default: `rollout.suspendFlux`. */
  suspendFlux?: readonly string[] | undefined;
  /** Save no archive to `backup.destination`. */
  skipBackup?: boolean | undefined;
}

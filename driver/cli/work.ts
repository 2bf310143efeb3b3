/** What commands spend their time on before they print anything, by their path or their first word. */
const WORK: Record<string, string> = {
  init: 'Reading the hosts from Proxmox',
  adopt: 'Reading the cluster',
  inspect: 'Reading the cluster',
  status: 'Reading the state and the cluster',
  health: 'Running the health checks',
  verify: 'Comparing the cluster with the stack file',
  versions: 'Reading the running and the available versions',
  snapshot: 'Saving a snapshot of etcd',
  backup: 'Saving the backup',
  restore: 'Reading the backup',
  orphans: 'Searching for leftovers',
  release: 'Checking the release',
  config: 'Checking the stack file',
  'config render': 'Rendering the machine configuration',
  ci: 'Running the step of the workflow',
  'ci init': 'Writing the workflows',
};

/** @param command its path, like `host drain`. */
export function workOf(command: string): string {
  return WORK[command] ?? WORK[command.split(' ')[0] ?? ''] ?? 'Reading the stack and its state';
}

import type { Command } from 'commander';

/** A command line without `prox-ops`, and what it does. */
type Example = readonly [arguments: string, purpose: string];

/** Examples of each command in its help, by its path. */
export const EXAMPLES: Record<string, readonly Example[]> = {
  init: [
    ['init', 'describe a cluster with the name home'],
    ['init --control-planes 1 --workers 2 --yes', 'accept all other proposals'],
  ],
  up: [['up', 'build the cluster of the stack file']],
  release: [
    ['release', 'use the pinned releases of Talos and Kubernetes'],
    ['release v1.15.0 --kubernetes v1.38.0', 'name the releases yourself'],
    ['release --undo', 'revert a release that no node runs yet'],
  ],
  adopt: [['adopt --dry-run', 'show the stack file of an existing cluster']],
  'config check': [['config check --online', 'also check the privileges of the API token']],
  'config render': [['config render k8s-work-1', 'see what all patches make of one node']],
  'config schema': [['config schema > stack.schema.json', 'save the schema for your editor']],
  roll: [
    ['roll', 'change all outdated nodes'],
    ['roll --nodes k8s-work-1', 'change one node, if it is outdated'],
    ['roll --replace k8s-work-1', 'replace one node that is broken'],
    ['roll --role worker', 'change only outdated workers'],
    ['roll --strategy in-place', 'upgrade outdated nodes, and keep their VMs'],
  ],
  reboot: [['reboot k8s-work-1', 'reboot one node']],
  pause: [
    ['pause', 'stop the rollout of a timer or a workflow between two nodes'],
    ['pause --clear', 'let the next run continue'],
  ],
  abort: [['abort', 'return every drained node to service']],
  rollback: [
    ['rollback k8s-work-1', 'go back to the previous release'],
    ['rollback k8s-work-1 --clear', 'follow the active release again'],
  ],
  unlock: [['unlock', 'remove the lock of a run that has ended']],
  inspect: [
    ['inspect', 'check the cluster that kubectl and talosctl use now'],
    ['inspect --talos v1.15 --kubernetes v1.38', 'also check the path to these releases'],
  ],
  plan: [
    ['plan', 'show what roll would do'],
    ['plan --out plan.md', 'write it to a file as well'],
  ],
  status: [
    ['status', 'show all nodes'],
    ['status --exit-code', 'let a script find out whether a node differs'],
  ],
  health: [
    ['health --wait', 'wait until all checks pass'],
    ['health k8s-work-1', 'check one node'],
  ],
  verify: [['verify', 'compare the cluster with the stack file']],
  versions: [['versions --offline', 'show pinned and configured versions']],
  check: [['check --out check.sarif', 'write the result to a file as well']],
  report: [
    ['report', 'show the latest run'],
    ['report --format html --output run.html', 'write it as a web page'],
  ],
  kubeconfig: [
    ['kubeconfig --merge', 'use the cluster with kubectl'],
    ['kubeconfig home.kubeconfig', 'write a separate file'],
  ],
  talosconfig: [
    ['talosconfig --merge', 'use the cluster with talosctl'],
    ['talosconfig home.talosconfig', 'write a separate file'],
    ['talosconfig ups.yaml --with-token', 'save all that shutdown and start need'],
  ],
  'secrets ages': [['secrets', 'show which secrets are due for renewal']],
  'secrets export': [['secrets export copy.age --recipient age1...', 'save an encrypted copy']],
  'secrets check': [['secrets check copy.age --identity key.txt', 'check an encrypted copy']],
  'secrets set': [['secrets set gitopsKey token.txt', 'store the token of a private Git repository']],
  'secrets rotate': [['secrets rotate', 'renew the client certificates']],
  'secrets accept': [['secrets accept --talosconfig rotated.talosconfig', 'after talosctl rotate-ca']],
  'secrets import': [['secrets import copy.age --identity key.txt', 'restore them after the state was lost']],
  backup: [
    ['backup /mnt/usb/home.age', 'ask for a passphrase'],
    ['backup s3://backups/home --recipient age1...', 'add an archive to a folder in a bucket'],
  ],
  restore: [['restore /mnt/nas/backups --identity key.txt', 'restore the newest archive of that folder']],
  'catch-up': [['catch-up', 'continue in this folder after another one has changed the cluster']],
  'restore-disk': [['restore-disk k8s-work-1 --from 900', 'take the disk of the restored VM 900']],
  'host drain': [
    ['host drain pve2 --dry-run', 'show what would wait for that host'],
    ['host drain pve2', 'drain its nodes and shut them down'],
  ],
  'host resume': [['host resume pve2', 'return its nodes to service']],
  shutdown: [['shutdown --deadline 2m', 'stop all nodes within two minutes']],
  start: [['start', 'start all nodes']],
  snapshot: [['snapshot etcd.db', 'save a snapshot to a file']],
  destroy: [['destroy', 'delete the cluster after you have typed its name']],
  rebuild: [['rebuild --snapshot etcd.db', 'restore etcd from another snapshot']],
  orphans: [
    ['orphans', 'list leftovers'],
    ['orphans --delete', 'delete them'],
  ],
  templates: [['templates > machines.yaml', 'save the manifests for a GitOps tool']],
  env: [['env', 'show the lines for: eval "$(npx prox-ops env)"']],
  completion: [
    ['completion bash >> ~/.bashrc', 'complete commands in bash'],
    ['completion fish > ~/.config/fish/completions/prox-ops.fish', 'complete commands in fish'],
  ],
  'ci init': [
    ['ci init', 'set up upgrades by pull request'],
    ['ci init --public', 'set them up in a public repository'],
  ],
  'ci guard': [['ci guard production', 'check the settings of the repository in a workflow']],
  'ci release': [['ci release 1a2b3c4', 'compare with this commit of the target branch']],
  'ci comment': [['ci comment plan plan.md', 'update the comment with the plan']],
  'ci checks': [['ci checks checks.json', 'run the checks']],
  'ci issues': [['ci issues checks.json', 'open and close issues for their results']],
  'ci decide': [['ci decide HEAD~1', 'decide about the latest commit']],
  'ci take': [['ci take pull-request', 'plan with the files in that folder']],
  'ci roll': [['ci roll', 'start a rollout in a workflow']],
  'ci stopped': [['ci stopped', 'clean up in a workflow']],
};

/** `secrets export`, without `prox-ops`. */
export function pathOf(command: Command): string {
  const parent = command.parent;
  return parent?.parent ? `${pathOf(parent)} ${command.name()}` : command.name();
}

/** Adds the examples to the help of each command. */
export function showExamples(command: Command): void {
  for (const inner of command.commands) showExamples(inner);
  const examples = EXAMPLES[pathOf(command)] ?? [];
  if (examples.length === 0) return;
  const width = Math.max(...examples.map(([line]) => line.length));
  const lines = examples.map(([line, purpose]) => `  $ prox-ops ${line.padEnd(width)}  ${purpose}`);
  command.addHelpText('after', `\n${examples.length > 1 ? 'Examples' : 'Example'}:\n${lines.join('\n')}`);
}

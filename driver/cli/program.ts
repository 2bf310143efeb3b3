import { Argument, Command, Option } from 'commander';
import { SECRET_KEYS } from '../../config/values/secretKeys';
import { say, warn } from '../../tools/print';
import { REBOOT_MODES, REPORT_FORMATS, SCHEMA_NAMES, SHELLS } from '../run/choices';
import { EXIT_CODES } from '../run/exit';
import { lazyAction } from './action';
import { showExamples } from './examples';
import {
  withAuditOptions,
  withCommonOptions,
  withConfirmOptions,
  groupOptions,
  neverAsks,
  parsePositive,
  collectRepeated,
  parseSeconds,
  repeatable,
  wholeNumber,
  withDeadline,
  withPolicies,
  withPlanFlags,
} from './options';

export function buildProgram(version: string): Command {
  const exitCodes = Object.entries(EXIT_CODES).map(([code, meaning]) => `  ${code.padEnd(4)} ${meaning}`);
  const program = new Command('prox-ops')
    .configureOutput({ writeOut: say, writeErr: warn })
    .description('Builds a Talos Kubernetes cluster on Proxmox VE and replaces its nodes one by one, safely.')
    .version(version, '-V, --version', 'show the version')
    .addHelpText('after', `\nExit codes:\n${exitCodes.join('\n')}`);
  program.commandsGroup('Build and change:');
  build(program);
  program.commandsGroup('Replace and upgrade nodes:');
  rollouts(program);
  program.commandsGroup('Inspect (these change nothing):');
  inspect(program);
  program.commandsGroup('Credentials:');
  clientConfigs(program);
  secretsCommands(program);
  program.commandsGroup('Backups:');
  backups(program);
  program.commandsGroup('Hosts and power:');
  power(program);
  program.commandsGroup('Whole cluster:');
  wholeCluster(program);
  program.commandsGroup('Automation:');
  automation(program);
  program.commandsGroup('Shell:');
  shell(program);
  program.commands.filter((command) => ['roll', 'plan'].includes(command.name())).forEach(groupOptions);
  showExamples(program);
  return program;
}

function build(program: Command): void {
  program
    .command('init')
    .description('write the stack file of a new cluster, from what Proxmox has and up to five questions')
    .option('-C, --cwd <directory>', 'project directory (default: the working directory or a parent of it)')
    .option('-s, --stack <name>', 'name of the cluster and its stack (default: PULUMI_STACK, or home)')
    .option('--proxmox <url>', 'address of Proxmox (default: PROXMOX_VE_ENDPOINT)')
    .option('--token-file <file>', 'file with the API token; -: standard input (default: PROXMOX_VE_API_TOKEN)')
    .option('--fingerprint <sha256>', 'trust the certificate of Proxmox if it has this fingerprint')
    .option('--control-planes <n>', 'number of control planes: 1 or 3 (default: what fits)', parsePositive)
    .option('--workers <n>', 'number of workers (default: what fits)', wholeNumber)
    .option('--address <ip>', 'first IP address of the cluster; the others follow it (default: free addresses)')
    .option('--storage <name>', 'storage for the disks (default: local or Ceph, with the most space)')
    .option('--talos <version>', 'Talos release (default: the pinned one)')
    .option('--kubernetes <version>', 'Kubernetes version (default: the pinned one)')
    .addOption(new Option('--cni <name>', 'pod network').choices(['flannel', 'cilium']).default('flannel'))
    .option('--repository <url>', 'Git repository with your applications, which the first build installs')
    .option('--repository-path <folder>', 'folder in that repository (default: clusters/STACK)')
    .option('--repository-token <file>', 'file with a token for a private repository')
    .addOption(
      new Option('--gitops <tool>', 'GitOps tool that installs the applications')
        .choices(['flux', 'argocd'])
        .default('flux'),
    )
    .option('--image-factory <url>', 'image factory, if it is not the public one')
    .option('--use-login', 'keep the state on the backend of pulumi login (default: the private folder)')
    .option('--move-state', 'only move the state, credentials and snapshots from .prox-ops/ to the private folder')
    .addOption(
      new Option(
        '--take-over',
        'only let this copy of the project change the cluster, instead of the folder that does now',
      ).conflicts(['moveState', 'projectOnly']),
    )
    .option('--project-only', 'write only the program and its settings, for a stack file that you have')
    .option('-y, --yes', 'accept every proposal without asking')
    .action(lazyAction(async () => (await import('./commands/init.js')).initCommand));
  withConfirmOptions(withPolicies(withAuditOptions(program.command('up'))))
    .description('build the cluster, or apply changes that drain no node')
    .option('--empty', 'start with an empty etcd, although an earlier cluster has left a snapshot or data disks')
    .action(lazyAction(async () => (await import('./commands/up.js')).upCommand));
  neverAsks(withCommonOptions(program.command('release [talos]')))
    .description(
      'write a Talos release into the stack file, for the next roll (default: the pinned one, if it is newer)',
    )
    .option('--kubernetes <version>', 'Kubernetes version (default: unchanged, or the pinned one)')
    .addOption(new Option('--undo', 'revert a release that no node runs yet').conflicts('kubernetes'))
    .action(lazyAction(async () => (await import('./commands/release.js')).releaseCommand));
  withCommonOptions(program.command('adopt'))
    .description('import an existing cluster without changing it')
    .option('--proxmox <url>', 'address of Proxmox (default: PROXMOX_VE_ENDPOINT, or that of the stack file)')
    .option('--token-file <file>', 'file with the API token; -: standard input (default: PROXMOX_VE_API_TOKEN)')
    .option('--fingerprint <sha256>', 'trust the certificate of Proxmox if it has this fingerprint')
    .option('--talosconfig <file>', 'talosconfig of an administrator (default: TALOSCONFIG, or ~/.talos/config)')
    .option('--metal [nodes...]', 'these nodes have no VM; without names: no node has one')
    .option('--secrets <file>', 'secrets.yaml of the cluster (default: read from a control plane)')
    .option('--image-factory <url>', 'image factory, if it is not the public one')
    .option('--linstor-url <url>', 'LINSTOR controller (default: found in the cluster)')
    .option('--dry-run', 'only show the stack file, and what it cannot describe')
    .option('--overwrite', 'replace an existing stack file and the state of its stack')
    .option('-y, --yes', 'do not ask any question')
    .action(lazyAction(async () => (await import('./commands/adopt.js')).adoptCommand));
  const config = program.command('config').description('check the stack file, or print what follows from it');
  withCommonOptions(config.command('check'))
    .description('check the stack file and summarize the planned cluster')
    .option('--online', 'also ask Proxmox which privileges the API token lacks')
    .action(lazyAction(async () => (await import('./commands/config.js')).configCheckCommand));
  withCommonOptions(config.command('render <node>'))
    .description('print the machine configuration that the stack file gives a node, without its secrets')
    .action(lazyAction(async () => (await import('./commands/configRender.js')).configRenderCommand));
  config
    .command('schema')
    .description('print a JSON Schema')
    .addArgument(new Argument('[of]', 'the stack file, or versions.yaml').choices(SCHEMA_NAMES).default('stack'))
    .action(lazyAction(async () => (await import('./commands/config.js')).configSchemaCommand));
}

function rollouts(program: Command): void {
  withConfirmOptions(withPlanFlags(withDeadline(withPolicies(withAuditOptions(program.command('roll'))))))
    .description('change every node that differs from the stack file, one at a time, or finish an interrupted rollout')
    .option('--suspend-flux <names...>', 'Flux Kustomizations to suspend during the rollout, as NAME or NAMESPACE/NAME')
    .option('--only-in-windows', 'like --unattended, but without rollout.windows it only reports what waits')
    .option('--skip-backup', 'save no archive to backup.destination')
    .action(lazyAction(async () => (await import('./commands/roll.js')).rollCommand));
  withConfirmOptions(withAuditOptions(program.command('reboot <node>')))
    .description('drain a node, reboot it through Talos and uncordon it')
    .addOption(new Option('--mode <mode>', 'reboot mode of Talos (default: rollout.rebootMode)').choices(REBOOT_MODES))
    .option(
      '--timeout <seconds>',
      'how long to wait until the node is Ready (default: rollout.nodeReadyTimeout)',
      parseSeconds,
    )
    .addOption(repeatable('--set <key=value>', 'override a setting, as for roll'))
    .action(lazyAction(async () => (await import('./commands/reboot.js')).rebootCommand));
  neverAsks(withCommonOptions(program.command('pause')))
    .description('stop a rollout on any machine after its current node, and keep unattended ones from starting')
    .option('--reason <text>', 'reason for the pause, which status shows')
    .option('--clear', 'end the pause')
    .action(lazyAction(async () => (await import('./commands/pause.js')).pauseCommand));
  withConfirmOptions(withAuditOptions(program.command('abort [node]')))
    .description('return a node to service that an interrupted run has drained but not yet changed')
    .action(lazyAction(async () => (await import('./commands/abort.js')).abortCommand));
  withConfirmOptions(withPolicies(withAuditOptions(program.command('rollback <node>'))))
    .description('give a node its previous release, and keep it on that release')
    .option('--clear', 'let the node follow the active release again; changes only the stack file')
    .action(lazyAction(async () => (await import('./commands/rollback.js')).rollbackCommand));
  withConfirmOptions(withCommonOptions(program.command('unlock')))
    .description('show which run has locked the state, and remove the lock if that run has ended')
    .option('--owner <user@host>', 'owner of a lock that was taken on another machine')
    .action(lazyAction(async () => (await import('./commands/unlock.js')).unlockCommand));
}

function inspect(program: Command): void {
  program
    .command('inspect')
    .description('show what an upgrade of any Talos cluster would block, lose or interrupt; needs no project')
    .option('--kubeconfig <file>', 'kubeconfig; read access is enough (default: KUBECONFIG, or ~/.kube/config)')
    .option('--context <name>', 'context of the kubeconfig (default: its current one)')
    .option('--talosconfig <file>', 'talosconfig of that cluster (default: TALOSCONFIG, or ~/.talos/config)')
    .option('--talos-context <name>', 'context of the talosconfig (default: its current one)')
    .option('--talos <version>', 'also check the path to this Talos release')
    .option('--kubernetes <version>', 'also check the path to this Kubernetes version')
    .option('--json', 'print JSON instead of text')
    .action(lazyAction(async () => (await import('./commands/inspect.js')).inspectCommand));
  withPlanFlags(withCommonOptions(program.command('plan')))
    .description('show what roll would do, how long it takes and what blocks it')
    .option('--out <files...>', 'write the plan to files: .txt, .json, .md')
    .option('--exit-code', 'end with exit code 7 if something is pending, and with 1 if that is not known')
    .action(lazyAction(async () => (await import('./commands/planAtTerminal.js')).planWithFirstValues));
  withCommonOptions(program.command('status'))
    .description('show whether the cluster runs, how its nodes differ from the stack file, and a rollout in progress')
    .option('--exit-code', 'end with exit code 7 if a node differs or is unfinished, and with 1 if that is not known')
    .action(lazyAction(async () => (await import('./commands/status.js')).statusCommand));
  withCommonOptions(program.command('health'))
    .description('run the health checks; the exit code is 2 if one fails')
    .argument('[node]', 'check only this node, and show the last log lines of what fails there')
    .option('--wait', 'repeat the checks until they pass, or until the cluster stops making progress')
    .action(lazyAction(async () => (await import('./commands/health.js')).healthCommand));
  withCommonOptions(program.command('verify'))
    .description('compare machines, network, storage, Flux and certificates with the stack file')
    .action(lazyAction(async () => (await import('./commands/verify.js')).verifyCommand));
  withCommonOptions(program.command('versions'))
    .description('show pinned, configured and running versions, and possible upgrades')
    .option('--offline', 'do not ask the cluster')
    .option('--check', 'end with exit code 2 if anything differs from versions.yaml')
    .action(lazyAction(async () => (await import('./commands/versions.js')).versionsCommand));
  withPolicies(withCommonOptions(program.command('check')))
    .description('run all policies on the pending changes')
    .option('--roll', 'check the changes as roll applies them, one node at a time')
    .option('--out <files...>', 'write the result to files: .txt, .json, .sarif, .md')
    .action(lazyAction(async () => (await import('./commands/check.js')).checkCommand));
  withCommonOptions(program.command('report [run]'))
    .description('show a run from its event log (default: the latest)')
    .addOption(new Option('-f, --format <format>', 'format of the report').choices(REPORT_FORMATS).default('text'))
    .option('-o, --output <file>', 'write to a file (default: standard output)')
    .option('--list', 'list all runs')
    .action(lazyAction(async () => (await import('./commands/report.js')).reportCommand));
}

function backups(program: Command): void {
  const passphrase = (instead: string) =>
    new Option('--passphrase-file <file>', "file with the archive's passphrase; -: standard input").conflicts(instead);
  withCommonOptions(program.command('backup'))
    .description('save the stack file, the state, all credentials and etcd in one encrypted archive')
    .argument('[file]', 'a new file, a folder or an S3 address (default: backup.destination)')
    .addOption(repeatable('--recipient <age>', 'encrypt for an age recipient (default: backup.recipients)'))
    .addOption(passphrase('recipient'))
    .action(lazyAction(async () => (await import('./commands/backup.js')).backupCommand));
  neverAsks(withCommonOptions(program.command('restore')))
    .description('let this folder manage the cluster of an archive; changes no machine')
    .argument('<file>', 'a file or an S3 address; for a folder, its newest archive')
    .option('--identity <file>', 'age identity that the archive was encrypted for')
    .addOption(passphrase('identity'))
    .option('--check', 'only check that the archive opens')
    .action(lazyAction(async () => (await import('./commands/restore.js')).restoreCommand));
  neverAsks(withAuditOptions(program.command('catch-up')))
    .description('update the state of this folder after another folder has changed the VMs; changes no machine')
    .action(lazyAction(async () => (await import('./commands/catchUp.js')).catchUpCommand));
  withConfirmOptions(withAuditOptions(program.command('restore-disk <node>')))
    .description('give a node its data disks from a backup that Proxmox has restored')
    .requiredOption('--from <vmid>', 'id of the restored VM', parsePositive)
    .option('--disk <slot>', 'restore only this disk, like scsi2 (default: all)')
    .action(lazyAction(async () => (await import('./commands/restoreDisk.js')).restoreDiskCommand));
}

function power(program: Command): void {
  const settable = (command: Command) =>
    withAuditOptions(command).addOption(repeatable('--set <key=value>', 'override a setting, as for roll'));
  const host = program.command('host').description('take a Proxmox host out of service, and return it');
  withConfirmOptions(settable(host.command('drain <host>')))
    .description('drain and shut down all nodes of a host, so that you can reboot it')
    .option('--dry-run', 'only show the plan; the exit code is 2 if something blocks it')
    .action(lazyAction(async () => (await import('./commands/host.js')).hostDrainCommand));
  neverAsks(settable(host.command('resume <host>')))
    .description('start the nodes of a drained host, uncordon them and run the health checks')
    .option('--give-up', 'end the drain although the nodes do not return, so that you can replace them')
    .action(lazyAction(async () => (await import('./commands/host.js')).hostResumeCommand));
  const withoutState = (command: Command) =>
    withCommonOptions(command)
      .option('--reason <text>', 'reason for this run, which the event log records')
      .option('--talosconfig <file>', 'talosconfig (default: that of the state, TALOSCONFIG, or ~/.talos/config)');
  withConfirmOptions(withoutState(program.command('shutdown')))
    .description('shut down the workers and then the control planes without a drain, such as during a power cut')
    .addOption(
      new Option('--deadline <time>', 'time after which Proxmox cuts the power of nodes that still run')
        .argParser(parseSeconds)
        .default(180, '3m'),
    )
    .action(lazyAction(async () => (await import('./commands/power.js')).shutdownCommand));
  neverAsks(withoutState(program.command('start')))
    .description('start all nodes, and wait until the cluster is healthy')
    .action(lazyAction(async () => (await import('./commands/power.js')).startCommand));
}

function wholeCluster(program: Command): void {
  withCommonOptions(program.command('snapshot [file]'))
    .description('save an etcd snapshot and verify it')
    .action(lazyAction(async () => (await import('./commands/snapshot.js')).snapshotCommand));
  withConfirmOptions(withAuditOptions(program.command('destroy')))
    .description('delete the whole cluster, but keep its Talos secrets and your own VMs')
    .option('--secrets-copy <file>', 'also save a copy of the Talos secrets, in plain text without --recipient')
    .addOption(repeatable('--recipient <age>', 'encrypt that copy for an age recipient (age1...)'))
    .option('--lose-secrets <cluster>', 'delete the Talos secrets too; needs TALOS_DESTROY_SECRETS=1')
    .option('--lose-ceph', 'continue although Rook-Ceph loses its monitors, and with them its data')
    .option('--lose-etcd', 'continue although no etcd snapshot can be saved')
    .option(
      '--lose-vm <names>',
      'delete these VMs although their machines have other CAs than the state',
      collectRepeated,
    )
    .action(lazyAction(async () => (await import('./commands/destroy.js')).destroyCommand));
  withConfirmOptions(withPolicies(withAuditOptions(program.command('rebuild'))))
    .description('build a destroyed cluster again, so that its old credentials stay valid')
    .option('--secrets-copy <file>', 'first check that the state has the Talos secrets of this copy')
    .option('--snapshot <file>', 'restore etcd from this snapshot (default: the one of destroy or restore)')
    .addOption(
      new Option('--empty', 'start with an empty etcd, although a snapshot or data disks exist').conflicts('snapshot'),
    )
    .option('--lose-disk <nodes>', 'with --yes, continue although these nodes get empty data disks', collectRepeated)
    .option('--identity <file>', 'age identity, for an encrypted copy')
    .action(lazyAction(async () => (await import('./commands/rebuild.js')).rebuildCommand));
  withConfirmOptions(withAuditOptions(program.command('orphans')))
    .description('list disks, VMs and other leftovers that the cluster no longer uses')
    .option('--delete', 'delete the leftovers that certainly belong to this cluster and are unused')
    .option('--exclusive <storages...>', 'shared storages that no other Proxmox cluster uses; others are left alone')
    .action(lazyAction(async () => (await import('./commands/orphans.js')).orphansCommand));
}

function clientConfigs(program: Command): void {
  const clientConfig = (name: string, client: string, file: string) =>
    withCommonOptions(program.command(`${name} [file]`))
      .description(`print the credentials for ${client}, or write them to a new file with mode 0600`)
      .option('--merge', `add them to an existing file (default: ${file}) and select their context`)
      .option('--name <context>', 'name of the context (default: the one of the cluster)')
      .option('--overwrite', 'replace an existing file, or with --merge another cluster of the same name');
  clientConfig('kubeconfig', 'kubectl', 'KUBECONFIG, or ~/.kube/config').action(
    lazyAction(async () => (await import('./commands/clientConfig.js')).kubeconfigCommand),
  );
  clientConfig('talosconfig', 'talosctl', 'TALOSCONFIG, or ~/.talos/config')
    .addOption(
      new Option('--with-token', 'also save the token of Proxmox, for shutdown and start').conflicts(['merge', 'name']),
    )
    .action(lazyAction(async () => (await import('./commands/clientConfig.js')).talosconfigCommand));
}

function secretsCommands(program: Command): void {
  const talos = program.command('secrets').description('list, renew, export and import the secrets of the cluster');
  const identity = (command: Command) => command.option('--identity <file>', 'age identity, for an encrypted copy');
  withCommonOptions(talos.command('ages', { isDefault: true }))
    .description('list secrets, their age and how to renew them; never shows a secret')
    .action(lazyAction(async () => (await import('./commands/secrets.js')).secretsCommand));
  neverAsks(withAuditOptions(talos.command('export <file>')))
    .description('save a copy of the Talos secrets in a file that only you can read')
    .addOption(repeatable('--recipient <age>', 'encrypt for an age recipient (age1...)'))
    .action(lazyAction(async () => (await import('./commands/secrets.js')).secretsExportCommand));
  identity(withCommonOptions(talos.command('check <file>')))
    .description('check that a copy of the Talos secrets is complete and belongs to this cluster')
    .action(lazyAction(async () => (await import('./commands/secrets.js')).secretsCheckCommand));
  neverAsks(withCommonOptions(talos.command('set')))
    .description('store a secret of the stack file, encrypted')
    .addArgument(new Argument('<name>', 'key of the secret').choices(Object.keys(SECRET_KEYS)))
    .argument('[file]', 'file with the secret; -: standard input (default: asks for it)')
    .action(lazyAction(async () => (await import('./commands/secretsSet.js')).secretsSetCommand));
  withConfirmOptions(withAuditOptions(talos.command('rotate')))
    .description('renew the client certificates or the Proxmox token; restarts nothing')
    .option('--proxmox-token <file>', 'file with a new API token (-: standard input)')
    .action(lazyAction(async () => (await import('./commands/secretsRotate.js')).secretsRotateCommand));
  withConfirmOptions(withAuditOptions(talos.command('accept')))
    .description('record in the state the CAs that talosctl rotate-ca has made; changes no machine')
    .option('--talosconfig <file>', "talosconfig that works now (default: the state's)")
    .action(lazyAction(async () => (await import('./commands/secretsAccept.js')).secretsAcceptCommand));
  neverAsks(identity(withAuditOptions(talos.command('import <file>'))))
    .description('restore the Talos secrets from a copy after the state was lost')
    .action(lazyAction(async () => (await import('./commands/secrets.js')).secretsImportCommand));
}

function shell(program: Command): void {
  neverAsks(withCommonOptions(program.command('env')))
    .description('print the variables with which a shell can run pulumi itself; shows no secret')
    .action(lazyAction(async () => (await import('./commands/env.js')).envCommand));
  program
    .command('completion')
    .description('print a script that completes commands and options in your shell')
    .addArgument(new Argument('<shell>', 'your shell').choices(SHELLS))
    .action(lazyAction(async () => (await import('./completion.js')).completionCommand(program)));
}

/** Called by the workflows in .github/ and by GitOps tools (docs/automation.md). */
function automation(program: Command): void {
  withCommonOptions(program.command('templates'))
    .description('print Kubernetes manifests: the desired machines, and the trigger for a management cluster')
    .option('--namespace <name>', 'namespace (default: automation.trigger.namespace, or argo)')
    .action(lazyAction(async () => (await import('./commands/templates.js')).templatesCommand));
  const ci = program.command('ci').description('set up GitHub workflows');
  withCommonOptions(ci.command('init'))
    .description('write the workflows and a Renovate preset for this stack; show what to set up')
    .option('--overwrite', 'replace files that were edited, or written for another stack')
    .option('--public', 'for a public repository: only checks without credentials; the cluster pulls what is merged')
    .option('--no-public', 'go back to the workflows of a private repository')
    .action(lazyAction(async () => (await import('./commands/ci.js')).ciInitCommand));
  // The workflows of `ci init` run the following steps. No one types them, so the help leaves them out.
  ci.command('guard <environment>', { hidden: true })
    .description('fail if forks or branches could reach the runner or the secrets of this job')
    .action(lazyAction(async () => (await import('./commands/ci.js')).ciGuardCommand));
  withCommonOptions(ci.command('release <commit>', { hidden: true }))
    .description('move a release that this branch wrote into the active slot to the other slot')
    .action(lazyAction(async () => (await import('./commands/ci.js')).ciReleaseCommand));
  ci.command('comment <name> <file>', { hidden: true })
    .description('create or update a pull request comment from a file')
    .action(lazyAction(async () => (await import('./commands/ci.js')).ciCommentCommand));
  withCommonOptions(ci.command('checks <file>', { hidden: true }))
    .description('check health, versions and ages of secrets; write the results to a file')
    .action(lazyAction(async () => (await import('./commands/ci.js')).ciChecksCommand));
  ci.command('issues [file]', { hidden: true })
    .description('open an issue for each failed check of that file, and close those of checks that pass')
    .addOption(repeatable('--job <name=result>', 'also open or close an issue for this job and its result'))
    .action(lazyAction(async () => (await import('./commands/ci.js')).ciIssuesCommand));
  withCommonOptions(ci.command('decide <commit>', { hidden: true }))
    .description('decide whether the changes since a commit start a rollout')
    .action(lazyAction(async () => (await import('./commands/ci.js')).ciDecideCommand));
  withCommonOptions(ci.command('take <directory>', { hidden: true }))
    .description('copy the stack file and versions.yaml of a pull request here, so that plan uses them')
    .action(lazyAction(async () => (await import('./commands/ci.js')).ciTakeCommand));
  withAuditOptions(ci.command('roll', { hidden: true }))
    .description('start a rollout with the inputs of the job (ROLL_* variables)')
    .action(lazyAction(async () => (await import('./commands/ci.js')).ciRollCommand));
  withAuditOptions(ci.command('stopped', { hidden: true }))
    .description('return a drained node to service after a cancelled job, and show how to continue')
    .action(lazyAction(async () => (await import('./commands/ci.js')).ciStoppedCommand));
}

import { runEnvironment } from '@prox-ops/operations/runtime/runContext';
import { Argument, Command, Option } from 'commander';
import { SECRET_KEYS } from '../../config/secretKeys';
import { OWN_NODE, REBOOT_MODES, REPORT_FORMATS, SCHEMA_NAMES, SHELLS } from '../run/choices';
import { CommandError, EXIT_CODES, ExitCode, shownText } from '../run/exit';
import { showExamples } from './examples';
import {
  audited,
  common,
  confirmable,
  names,
  neverAsks,
  positive,
  repeated,
  wholeNumber,
  withDeadline,
  withPolicies,
  withStrategy,
} from './options';
import { seconds } from './typedOptions';

/** Takes a command's arguments and options, resolves with its exit code. */
type Act<A extends unknown[]> = (...args: A) => Promise<number> | number;

/** Loads a command's code only when it runs, so that `--help` and `--version` are fast. */
function run<A extends unknown[]>(load: () => Promise<Act<A>>): (...args: unknown[]) => Promise<void> {
  return async (...args) => {
    try {
      const act = await load();
      // The last argument is the Command object of commander.
      announce(args.at(-1) as Command);
      process.exitCode = await act(...(args.slice(0, -1) as A));
    } catch (error) {
      await fail(error);
    }
  };
}

/** Remedies are worded for the running command, in this process and in the engines that it starts. */
function announce(command: Command): void {
  const { parent } = command;
  const stackFlags = Object.entries(command.opts<Record<string, string>>())
    .filter(([key]) => key === 'stack' || key === 'cwd')
    .map(([key, value]) => `--${key} ${/^[\w./-]+$/.test(value) ? value : `'${value.replaceAll("'", "'\\''")}'`}`);
  const name = parent?.parent ? `${parent.name()} ${command.name()}` : command.name();
  Object.assign(process.env, runEnvironment({ command: { name, stackFlags } }));
}

/** Prints the message of an expected error, and the stack trace of any other. */
export async function fail(error: unknown): Promise<void> {
  const { secrets } = await import('../run/secretFilter.js');
  process.stderr.write(`prox-ops: ${secrets.clean(shownText(error))}\n`);
  process.exitCode = error instanceof CommandError ? error.exitCode : ExitCode.error;
}

export function buildProgram(version: string): Command {
  const exitCodes = Object.entries(EXIT_CODES).map(([code, meaning]) => `  ${code.padEnd(4)} ${meaning}`);
  const program = new Command('prox-ops')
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
  showExamples(program);
  return program;
}

function build(program: Command): void {
  program
    .command('init')
    .description('describe a new cluster: reads Proxmox, asks up to five questions, writes the stack file')
    .option('-C, --cwd <directory>', 'project directory (default: the working directory or a parent of it)')
    .option('-s, --stack <name>', 'name of the cluster and its stack (default: PULUMI_STACK, or home)')
    .option('--proxmox <url>', 'address of Proxmox (default: PROXMOX_VE_ENDPOINT)')
    .option('--token-file <file>', 'file with the API token; -: standard input (default: PROXMOX_VE_API_TOKEN)')
    .option('--fingerprint <sha256>', 'trust the certificate of Proxmox if it has this fingerprint')
    .option('--control-planes <n>', 'number of control planes: 1 or 3 (default: what fits)', positive)
    .option('--workers <n>', 'number of workers (default: what fits)', wholeNumber)
    .option('--address <ip>', 'first of the addresses for the cluster (default: free ones)')
    .option('--storage <name>', 'storage for the disks (default: local or Ceph, with the most space)')
    .option('--talos <version>', 'Talos release (default: the pinned one)')
    .option('--kubernetes <version>', 'Kubernetes version (default: the pinned one)')
    .addOption(new Option('--cni <name>', 'pod network').choices(['flannel', 'cilium']).default('flannel'))
    .option('--repository <url>', 'Git repository with your applications, which the first build installs')
    .option('--repository-path <folder>', 'folder in that repository (default: clusters/STACK)')
    .option('--repository-token <file>', 'file with a token for a private repository')
    .addOption(new Option('--gitops <tool>', 'what installs them').choices(['flux', 'argocd']).default('flux'))
    .option('--image-factory <url>', 'image factory, if it is not the public one')
    .option('--project-only', 'write only Pulumi.yaml, index.ts and .gitignore, for a stack file that you have')
    .option('-y, --yes', 'accept every proposal without asking')
    .action(run(async () => (await import('./commands/init.js')).initCommand));
  confirmable(withPolicies(audited(program.command('up'))))
    .description('build the cluster, or apply changes that replace no node')
    .action(run(async () => (await import('./commands/up.js')).upCommand));
  neverAsks(common(program.command('release [talos]')))
    .description('set the Talos release to run in the stack file (default: the pinned one)')
    .option('--kubernetes <version>', 'Kubernetes version (default: unchanged, or the pinned one)')
    .action(run(async () => (await import('./commands/release.js')).releaseCommand));
  common(program.command('adopt'))
    .description('import an existing cluster without changing it')
    .option('--proxmox <url>', 'address of Proxmox (default: PROXMOX_VE_ENDPOINT, or that of the stack file)')
    .option('--token-file <file>', 'file with the API token; -: standard input (default: PROXMOX_VE_API_TOKEN)')
    .option('--fingerprint <sha256>', 'trust the certificate of Proxmox if it has this fingerprint')
    .option('--talosconfig <file>', 'talosconfig of an administrator (default: TALOSCONFIG, or ~/.talos/config)')
    .option('--metal [nodes...]', 'these nodes have no VM; without names: no node has one')
    .option('--secrets <file>', 'secrets.yaml of the cluster (default: read from a control plane)')
    .option('--image-factory <url>', 'image factory, if it is not the public one')
    .option('--linstor-url <url>', 'LINSTOR controller (default: found in the cluster)')
    .option('--dry-run', 'show the stack file and the differences; write nothing')
    .option('--overwrite', 'replace an existing stack file and the state of its stack')
    .option('-y, --yes', 'ask nothing')
    .action(run(async () => (await import('./commands/adopt.js')).adoptCommand));
  const config = program.command('config').description('check the stack file, print its JSON Schema');
  common(config.command('check'))
    .description('check the stack file and summarize the planned cluster')
    .option('--online', 'also ask Proxmox which privileges the API token lacks')
    .action(run(async () => (await import('./commands/config.js')).configCheckCommand));
  config
    .command('schema')
    .description('print a JSON Schema')
    .addArgument(new Argument('[of]', 'file').choices(SCHEMA_NAMES).default('stack'))
    .action(run(async () => (await import('./commands/config.js')).configSchemaCommand));
}

function rollouts(program: Command): void {
  confirmable(withStrategy(withDeadline(withPolicies(audited(program.command('roll').alias('resume'))))))
    .description('replace every node that needs it, one by one; continues an interrupted rollout')
    .option('--nodes <names...>', 'only these nodes', names)
    .addOption(
      new Option('--replace <names...>', 'only these nodes, even if they are up to date, e.g. after a disk failure')
        .argParser(names)
        .conflicts(['nodes', 'role', 'strategy', 'parallel']),
    )
    .addOption(new Option('--role <role>', 'only nodes of this role').choices(['controlplane', 'worker']))
    .option('--max-nodes <n>', 'stop after N nodes', positive)
    .option('--parallel <n>', 'replace up to N workers at once, when it is safe', positive)
    .option('--on-node <name>', `node that this command runs on; it is not replaced by this run (default: ${OWN_NODE})`)
    .option('--suspend-flux <names...>', 'Kustomizations to suspend, as NAME or NAMESPACE/NAME')
    .option('--set <key=value>', 'setting for this run, e.g. linstor.settleTimeout=45m; can be repeated', repeated)
    .option('--skip-backup', 'save no archive to backup.destination')
    .action(run(async () => (await import('./commands/roll.js')).rollCommand));
  confirmable(withPolicies(audited(program.command('upgrade [nodes...]'))))
    .description('install the Talos release of the stack file in place; VMs are kept')
    .option('--all', 'every node that needs it')
    .option('--max-nodes <n>', 'stop after N nodes', positive)
    .option('--skip-backup', 'save no archive to backup.destination')
    .action(run(async () => (await import('./commands/upgrade.js')).upgradeCommand));
  confirmable(audited(program.command('reboot <node>')))
    .description('drain a node, reboot it through Talos and uncordon it')
    .addOption(new Option('--guarded', 'has no effect: a reboot always has its guards').hideHelp())
    .addOption(new Option('--mode <mode>', 'reboot mode of talosctl').choices(REBOOT_MODES).default('default'))
    .option('--timeout <seconds>', 'wait for the node to be Ready (default: rollout.nodeReadyTimeout)', seconds)
    .action(run(async () => (await import('./commands/reboot.js')).rebootCommand));
  neverAsks(common(program.command('pause')))
    .description('stop a rollout after its current node, wherever it runs, and let no unattended one start')
    .option('--reason <text>', 'why, for others to read')
    .option('--clear', 'end the pause')
    .action(run(async () => (await import('./commands/pause.js')).pauseCommand));
  confirmable(audited(program.command('abort [node]')))
    .description('restore a node that was drained but not yet replaced')
    .action(run(async () => (await import('./commands/abort.js')).abortCommand));
  confirmable(withPolicies(audited(program.command('rollback <node>'))))
    .description('replace a node with its previous release and keep it there')
    .option('--clear', 'let the node follow the active release again; changes only the stack file')
    .action(run(async () => (await import('./commands/rollback.js')).rollbackCommand));
  confirmable(common(program.command('unlock')))
    .description("show who holds the stack's lock; remove it if that run has ended")
    .option('--owner <user@host>', 'owner of a lock that was taken on another machine')
    .action(run(async () => (await import('./commands/unlock.js')).unlockCommand));
}

function inspect(program: Command): void {
  program
    .command('inspect')
    .description('show blockers, data at risk and downtime of an upgrade of any Talos cluster; needs no project')
    .option('--kubeconfig <file>', 'one that may only read is enough (default: KUBECONFIG, or ~/.kube/config)')
    .option('--context <name>', 'context of the kubeconfig (default: its current one)')
    .option('--talosconfig <file>', 'talosconfig of that cluster (default: TALOSCONFIG, or ~/.talos/config)')
    .option('--talos-context <name>', 'context of the talosconfig (default: its current one)')
    .option('--talos <version>', 'also check the path to this Talos release')
    .option('--kubernetes <version>', 'also check the path to this Kubernetes version')
    .option('--json', 'machine-readable output')
    .action(run(async () => (await import('./commands/inspect.js')).inspectCommand));
  withStrategy(common(program.command('plan')))
    .description('show what roll would do, how long it takes and what blocks it')
    .option('--nodes <names...>', 'only these nodes', names)
    .option('--parallel <n>', 'show which workers could be replaced at once', positive)
    .option('--out <files...>', 'write the plan to files: .txt, .json, .md')
    .action(run(async () => (await import('./commands/plan.js')).planCommand));
  common(program.command('status'))
    .description('show nodes, their releases and the rollout lease')
    .action(run(async () => (await import('./commands/status.js')).statusCommand));
  common(program.command('health'))
    .description('run the health checks; exit code 2 if one fails')
    .argument('[node]', 'check only this node, and show the last log lines of what fails there')
    .option('--wait', 'wait until they pass, at most rollout.healthTimeout')
    .action(run(async () => (await import('./commands/health.js')).healthCommand));
  common(program.command('verify'))
    .description('compare machines, network, storage, Flux and certificates with the stack file')
    .action(run(async () => (await import('./commands/verify.js')).verifyCommand));
  common(program.command('versions'))
    .description('show pinned, configured and running versions, and possible upgrades')
    .option('--offline', 'do not ask the cluster')
    .option('--check', 'exit code 2 if anything differs from versions.yaml')
    .action(run(async () => (await import('./commands/versions.js')).versionsCommand));
  withPolicies(common(program.command('check')))
    .description('run all policies on the pending changes')
    .option('--roll', 'check the changes as roll applies them, one node at a time')
    .option('--out <files...>', 'write the result to files: .txt, .json, .sarif, .md')
    .action(run(async () => (await import('./commands/check.js')).checkCommand));
  common(program.command('report [run]'))
    .description('show a run from its event log (default: the latest)')
    .addOption(new Option('-f, --format <format>', 'format').choices(REPORT_FORMATS).default('text'))
    .option('-o, --output <file>', 'write to a file (default: standard output)')
    .option('--list', 'list all runs')
    .action(run(async () => (await import('./commands/report.js')).reportCommand));
}

function backups(program: Command): void {
  const passphrase = (instead: string) =>
    new Option('--passphrase-file <file>', "file with the archive's passphrase; -: standard input").conflicts(instead);
  common(program.command('backup'))
    .description('save stack file, state, access, Talos secrets and etcd in one encrypted archive')
    .argument('[file]', 'a new file, a folder or an S3 address (default: backup.destination)')
    .option('--recipient <age>', 'encrypt for an age recipient (default: backup.recipients); can be repeated', repeated)
    .addOption(passphrase('recipient'))
    .action(run(async () => (await import('./commands/backup.js')).backupCommand));
  neverAsks(common(program.command('restore')))
    .description('get control of a cluster back from an archive; changes no machine')
    .argument('<file>', 'a file or an S3 address; for a folder, its newest archive')
    .option('--identity <file>', 'age identity that the archive was encrypted for')
    .addOption(passphrase('identity'))
    .option('--check', 'only check that the archive opens')
    .action(run(async () => (await import('./commands/restore.js')).restoreCommand));
  neverAsks(audited(program.command('catch-up')))
    .description('read what another folder has changed in the VMs into this state; changes no machine')
    .action(run(async () => (await import('./commands/catchUp.js')).catchUpCommand));
  confirmable(audited(program.command('restore-disk <node>')))
    .description('give a node its data disks from a backup that Proxmox has restored')
    .requiredOption('--from <vmid>', 'id of the restored VM', positive)
    .option('--disk <slot>', 'only this disk, e.g. scsi2 (default: all)')
    .action(run(async () => (await import('./commands/restoreDisk.js')).restoreDiskCommand));
}

function power(program: Command): void {
  const settable = (command: Command) =>
    audited(command).option('--set <key=value>', 'setting for this run, as for roll; can be repeated', repeated);
  const host = program.command('host').description('take a Proxmox host out of service, and return it');
  confirmable(settable(host.command('drain <host>')))
    .description('drain and shut down all nodes of a host, so that you can reboot it')
    .option('--dry-run', 'only show the plan; exit code 2 if something blocks it')
    .action(run(async () => (await import('./commands/host.js')).hostDrainCommand));
  neverAsks(settable(host.command('resume <host>')))
    .description('start the nodes of a drained host, uncordon them and run the health checks')
    .option('--give-up', 'end the drain without its nodes, so that they can be replaced')
    .action(run(async () => (await import('./commands/host.js')).hostResumeCommand));
  const withoutState = (command: Command) =>
    common(command)
      .option('--reason <text>', 'why, for the audit log')
      .option('--talosconfig <file>', 'use it, and not the state (default: the state, TALOSCONFIG, ~/.talos/config)');
  confirmable(withoutState(program.command('shutdown')))
    .description('stop the whole cluster in order, without drains; for a UPS')
    .addOption(
      new Option('--deadline <time>', 'then cut the power of nodes that still run')
        .argParser(seconds)
        .default(180, '3m'),
    )
    .action(run(async () => (await import('./commands/power.js')).shutdownCommand));
  neverAsks(withoutState(program.command('start')))
    .description('start all nodes, and wait until the cluster is healthy')
    .action(run(async () => (await import('./commands/power.js')).startCommand));
}

function wholeCluster(program: Command): void {
  common(program.command('snapshot [file]'))
    .description('save an etcd snapshot and verify it')
    .action(run(async () => (await import('./commands/snapshot.js')).snapshotCommand));
  confirmable(audited(program.command('destroy')))
    .description('delete the whole cluster; the Talos secrets are kept')
    .option('--secrets-copy <file>', 'where to save a copy of the Talos secrets (default: .prox-ops/secrets)')
    .option('--recipient <age>', 'encrypt that copy for an age recipient (age1...); can be repeated', repeated)
    .option('--lose-secrets <cluster>', 'delete the Talos secrets too; needs TALOS_DESTROY_SECRETS=1')
    .option('--lose-ceph', 'continue although Rook-Ceph loses its monitors, and with them its data')
    .action(run(async () => (await import('./commands/destroy.js')).destroyCommand));
  confirmable(withPolicies(audited(program.command('rebuild'))))
    .description('rebuild a destroyed cluster with the same identity')
    .option('--secrets-copy <file>', 'compare with this copy of the Talos secrets first')
    .option('--snapshot <file>', 'restore etcd from this snapshot')
    .option('--identity <file>', 'age identity, for an encrypted copy')
    .action(run(async () => (await import('./commands/rebuild.js')).rebuildCommand));
  confirmable(audited(program.command('orphans')))
    .description('list leftovers of this stack that no VM uses')
    .option('--delete', 'delete those that provably belong to this stack and are unused')
    .option('--exclusive <storages...>', 'shared storages that no other Proxmox cluster uses; others are left alone')
    .action(run(async () => (await import('./commands/orphans.js')).orphansCommand));
}

function clientConfigs(program: Command): void {
  const clientConfig = (name: string, client: string, file: string) =>
    common(program.command(`${name} [file]`))
      .description(`print the credentials for ${client}, or write them to a new file with mode 0600`)
      .option('--merge', `add them to an existing file (default: ${file}) and select their context`)
      .option('--name <context>', 'name of the context (default: the one of the cluster)')
      .option('--overwrite', 'replace an existing file, or with --merge another cluster of the same name');
  clientConfig('kubeconfig', 'kubectl', 'KUBECONFIG, or ~/.kube/config').action(
    run(async () => (await import('./commands/clientConfig.js')).kubeconfigCommand),
  );
  clientConfig('talosconfig', 'talosctl', 'TALOSCONFIG, or ~/.talos/config').action(
    run(async () => (await import('./commands/clientConfig.js')).talosconfigCommand),
  );
}

function secretsCommands(program: Command): void {
  const talos = program.command('secrets').description('show ages of the Talos secrets; rotate, export, check, import');
  const identity = (command: Command) => command.option('--identity <file>', 'age identity, for an encrypted copy');
  common(talos.command('ages', { isDefault: true }))
    .description('list secrets, their age and how to renew them; never shows a secret')
    .action(run(async () => (await import('./commands/secrets.js')).secretsCommand));
  neverAsks(audited(talos.command('export <file>')))
    .description('save a verified copy with mode 0600')
    .option('--recipient <age>', 'encrypt for an age recipient (age1...); can be repeated', repeated)
    .action(run(async () => (await import('./commands/secrets.js')).secretsExportCommand));
  identity(common(talos.command('check <file>')))
    .description('check that a copy is complete and belongs to this stack')
    .action(run(async () => (await import('./commands/secrets.js')).secretsCheckCommand));
  neverAsks(common(talos.command('set')))
    .description('store a secret of the stack file, encrypted')
    .addArgument(new Argument('<name>', 'key of the secret').choices(Object.keys(SECRET_KEYS)))
    .argument('[file]', 'file with the secret; -: standard input (default: asks for it)')
    .action(run(async () => (await import('./commands/secretsSet.js')).secretsSetCommand));
  confirmable(audited(talos.command('rotate')))
    .description('renew the client certificates or the Proxmox token; restarts nothing')
    .option('--proxmox-token <file>', 'file with a new API token (-: standard input)')
    .action(run(async () => (await import('./commands/secretsRotate.js')).secretsRotateCommand));
  neverAsks(identity(audited(talos.command('import <file>'))))
    .description('restore the secrets of a stack whose state was lost')
    .action(run(async () => (await import('./commands/secrets.js')).secretsImportCommand));
}

function shell(program: Command): void {
  neverAsks(common(program.command('env')))
    .description('print the variables with which a shell can run pulumi itself; shows no secret')
    .action(run(async () => (await import('./commands/env.js')).envCommand));
  program
    .command('completion')
    .description('print a script that completes commands and options in your shell')
    .addArgument(new Argument('<shell>', 'your shell').choices(SHELLS))
    .action(
      run(async () => {
        const { completionScript } = await import('./completion.js');
        return (shell: (typeof SHELLS)[number]) => {
          process.stdout.write(completionScript(program, shell));
          return ExitCode.ok;
        };
      }),
    );
}

/** Called by the workflows in .github/ and by GitOps tools (docs/automation.md). */
function automation(program: Command): void {
  common(program.command('templates'))
    .description('print Kubernetes manifests: the desired machines, and the trigger for a management cluster')
    .option('--namespace <name>', 'namespace (default: automation.trigger.namespace, or argo)')
    .action(run(async () => (await import('./commands/templates.js')).templatesCommand));
  const ci = program.command('ci').description('commands for the GitHub workflows');
  common(ci.command('init'))
    .description('write the workflows and a Renovate preset for this stack; show what to set up')
    .option('--overwrite', 'replace files that were edited, or written for another stack')
    .option('--public', 'for a public repository: only checks without credentials; the cluster pulls what is merged')
    .option('--no-public', 'go back to the workflows of a private repository')
    .action(run(async () => (await import('./commands/ci.js')).ciInitCommand));
  ci.command('guard <environment>')
    .description('fail if forks or branches could reach the runner or the secrets of this job')
    .action(run(async () => (await import('./commands/ci.js')).ciGuardCommand));
  common(ci.command('release <commit>'))
    .description('move a release that this branch wrote into the active slot to the other slot')
    .action(run(async () => (await import('./commands/ci.js')).ciReleaseCommand));
  ci.command('comment <name> <file>')
    .description('create or update a pull request comment from a file')
    .action(run(async () => (await import('./commands/ci.js')).ciCommentCommand));
  common(ci.command('checks <file>').alias('look'))
    .description('check health, versions and ages of secrets; write the results to a file')
    .action(run(async () => (await import('./commands/ci.js')).ciChecksCommand));
  ci.command('issues [file]')
    .description('open an issue for each failed check of that file, close those that pass')
    .option('--job <name=result>', 'the same for a job and its result; can be repeated', repeated)
    .action(run(async () => (await import('./commands/ci.js')).ciIssuesCommand));
  common(ci.command('decide <commit>'))
    .description('decide whether the changes since a commit start a rollout')
    .action(run(async () => (await import('./commands/ci.js')).ciDecideCommand));
  common(ci.command('take <directory>'))
    .description('plan with the stack file and versions of a pull request')
    .action(run(async () => (await import('./commands/ci.js')).ciTakeCommand));
  audited(ci.command('roll'))
    .description('start a rollout with the inputs of the job (ROLL_* variables)')
    .action(run(async () => (await import('./commands/ci.js')).ciRollCommand));
  audited(ci.command('stopped'))
    .description('after a cancelled job: restore a drained node and show how to continue')
    .action(run(async () => (await import('./commands/ci.js')).ciStoppedCommand));
}

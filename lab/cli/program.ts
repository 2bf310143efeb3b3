import { Command, InvalidArgumentError, Option } from 'commander';
import { exportLines, type LabEnvironment } from '../daemon/environment.js';
import { EXIT, LabError } from '../daemon/errors.js';
import { commandFor, DEFAULT_NAME } from '../daemon/record.js';
import { ANNOUNCEMENTS } from '../daemon/routes.js';
import type { LabStatus } from '../daemon/status.js';
import type { RealStatus } from '../real/routes.js';
import { RELEASES } from '../real/site.js';
import { clientOf, targetOf, type Output, type Target } from './context.js';
import { demo, type DemoOptions } from './demo.js';
import { down } from './down.js';
import { clearFaults, listFaults, setFault } from './fault.js';
import { installPlugins } from './plugins.js';
import { monitor, type MonitorCommandOptions } from './monitor.js';
import { initReal, powerCut, runReal, upReal } from './real.js';
import { realStatusText } from './real-view.js';
import { statusText } from './status-view.js';
import { up, type UpOptions } from './up.js';

const EXIT_CODES = `
Exit codes:
  ${EXIT.done}  success; monitor: every invariant was checked and holds
  ${EXIT.failed}  failed; monitor: an invariant is violated
  ${EXIT.usage}  usage error: unknown command, option, fault or node, or an invalid stack file
  ${EXIT.notRunning}  the lab is not running
  ${EXIT.occupied}  the lab is already running, or its addresses are in use
  ${EXIT.unproven}  monitor: no violation, but not every invariant was checked`;

/** The `prox-ops lab` command. Each command passes its exit code to `finish`. */
export function buildProgram(output: Output, finish: (exitCode: number) => void): Command {
  const run = async (work: Promise<number>): Promise<void> => finish(await work);
  const program = new Command('prox-ops lab')
    .description('An emulated Proxmox cluster with Talos machines and storage on loopback, to test and practise with.')
    .addHelpText('after', EXIT_CODES)
    .configureOutput({ writeOut: output.out, writeErr: output.err })
    .showHelpAfterError('(see --help)')
    .enablePositionalOptions()
    .exitOverride();
  withName(startOptions(program.command('up').description('start the lab')))
    .addOption(
      new Option('--talos <release>', 'real machines: start with this older release, to try upgrades').choices(
        RELEASES.map(({ talos }) => talos),
      ),
    )
    .option('--foreground', 'stay in this terminal until Ctrl-C')
    .action((options: UpOptions & Named) =>
      run((options.machines === 'real' ? upReal : up)(targetOf(options.name), options, output)),
    );
  withName(program.command('down').description('stop the lab, or clean up after one that was killed')).action(
    (options: Named) => run(down(targetOf(options.name), output)),
  );
  withName(program.command('status').description('show hosts, machines, etcd, nodes, storage and faults'))
    .option('--json', 'machine-readable')
    .action((options: Named & { json?: boolean }) =>
      run(status(targetOf(options.name), options.json === true, output)),
    );
  withName(program.command('env').description('print shell variables; use: eval "$(prox-ops lab env)"')).action(
    (options: Named) => run(env(targetOf(options.name), output)),
  );
  faultCommands(program, output, run);
  realCommands(program, output, run);
  withName(
    program
      .command('monitor')
      .description('show whether the safety invariants hold; real machines: the failed requests'),
  )
    .option('--json', 'machine-readable')
    .option('--wait', 'first wait until the cluster is complete and monitored')
    .option('--scan <path...>', 'also check these files and folders for leaked secrets')
    .option('--workers-out <number>', 'workers that may be out of service at the same time (default: 1)', wholeNumber)
    .addOption(new Option('--announce <what>', announcements()).choices(Object.keys(ANNOUNCEMENTS)))
    .action((options: Named & MonitorCommandOptions) => run(monitor(targetOf(options.name), options, output)));
  program
    .command('plugins')
    .description('install the provider plugins for --plugins installed')
    .action(() => run(installPlugins(output)));
  withName(startOptions(program.command('demo').description('build a cluster and replace every node')))
    .addOption(
      new Option('--size <size>', 'emulated cluster: 6 nodes, or the 15 of production (default: small)').choices([
        'small',
        'production',
      ]),
    )
    .option('--keep', 'leave the lab running afterwards')
    .action((options: Named & DemoOptions) => run(demo(targetOf(options.name), options, output)));
  return program;
}

interface Named {
  name: string;
}

function withName(command: Command): Command {
  return command.option('--name <name>', 'name of the lab', DEFAULT_NAME);
}

function startOptions(command: Command): Command {
  return command
    .option('--base <number>', 'use the network 127.<number>.0.0/16 (default: a free one)', wholeNumber)
    .addOption(
      new Option('--durations <speed>', 'how long emulated boots, tasks and syncs take')
        .choices(['fastest', 'realistic'])
        .default('fastest'),
    )
    .addOption(
      new Option('--plugins <which>', 'provider plugins: emulated, or the real ones (on PATH or installed by Pulumi)')
        .choices(['emulated', 'installed'])
        .default('emulated'),
    )
    .addOption(
      new Option('--machines <which>', 'Talos machines: emulated, or real ones in namespaces (needs root)')
        .choices(['emulated', 'real'])
        .default('emulated'),
    )
    .addOption(new Option('--proxmox <release>', 'release of Proxmox VE (default: 9.3)').choices(['8.4', '9.3']))
    .option('--stack-file <file>', "stack file that lists the nodes (default: the project's Pulumi.lab.yaml)");
}

function faultCommands(program: Command, output: Output, run: (work: Promise<number>) => Promise<void>): void {
  const fault = program.command('fault').description('inject faults');
  withName(fault.command('list').description('list all faults, and those that are active'))
    .option('--json', 'machine-readable')
    .action((options: Named & { json?: boolean }) =>
      run(listFaults(targetOf(options.name), options.json === true, output)),
    );
  withName(
    fault.command('set <fault> [subject]').description('activate a fault, for a node or a host where it needs one'),
  )
    .option('--count <number>', 'how many times it occurs (default: until it is cleared)', wholeNumber)
    .action((name: string, subject: string | undefined, options: Named & { count?: number }) => {
      const { count } = options;
      const wanted = { name, ...(subject === undefined ? {} : { subject }), ...(count === undefined ? {} : { count }) };
      return run(setFault(targetOf(options.name), wanted, output));
    });
  withName(fault.command('clear [fault] [subject]').description('clear one fault, or all')).action(
    (name: string | undefined, subject: string | undefined, options: Named) => {
      const which = { ...(name === undefined ? {} : { name }), ...(subject === undefined ? {} : { subject }) };
      return run(clearFaults(targetOf(options.name), which, output));
    },
  );
}

function realCommands(program: Command, output: Output, run: (work: Promise<number>) => Promise<void>): void {
  withName(
    program.command('init [arguments...]').description("real machines: run prox-ops init, and add the lab's settings"),
  )
    .allowUnknownOption()
    .action((args: string[], options: Named) => run(initReal(targetOf(options.name), args, output)));
  withName(
    program.command('run [command...]').description("real machines: run a command or a shell in the lab's network"),
  )
    .passThroughOptions()
    .action((words: string[], options: Named) => run(runReal(targetOf(options.name), words)));
  withName(program.command('power-cut <node>').description('real machines: cut the power of a VM')).action(
    (node: string, options: Named) => run(powerCut(targetOf(options.name), node, output)),
  );
}

async function status(target: Target, json: boolean, { out, data }: Output): Promise<number> {
  const found = await clientOf(target).ask<LabStatus | RealStatus>('GET', '/status');
  if (json) data(JSON.stringify(found, undefined, 2));
  else out('etcd' in found ? statusText(found) : realStatusText(found));
  return EXIT.done;
}

async function env(target: Target, { data }: Output): Promise<number> {
  const client = clientOf(target);
  // Outside of the lab's network, its addresses could be those of other machines.
  if (client.record.machines)
    throw new LabError(
      `real machines have a separate network. Open a shell in it with: ${commandFor('run', target.name)}`,
      EXIT.usage,
    );
  const environment = await client.ask<LabEnvironment>('GET', '/environment');
  data(exportLines(environment).join('\n'));
  return EXIT.done;
}

function announcements(): string {
  const list = Object.entries(ANNOUNCEMENTS).map(([name, says]) => `${name} (${says})`);
  return `announce a planned change that would otherwise be a violation: ${list.join('; ')}`;
}

function wholeNumber(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1) throw new InvalidArgumentError('Must be a whole number above 0.');
  return value;
}

import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { parseDocument } from 'yaml';
import { type SavedAccess, savedAccess } from '../../config/run/savedAccess';
import { readCertificate } from '../../driver/features/init/certificate';
import { productionInventory } from '../../lab/inventory/production';
import { editStack, setKey } from '../support/engine-cluster';
import { EngineLab, type Finished } from '../support/engine-lab';
import { testNetwork } from '../support/network';
import { skipPolicies } from '../support/skipPolicies';
import { REPOSITORY } from '../support/stack-files';
import { checkoutOf, type Release } from './releases';

export const WORKERS = ['lab-work-1', 'lab-work-2', 'lab-work-3', 'lab-work-4'] as const;
/** Who has run `init` does not set these. */
const SAVED_VARIABLES = ['PULUMI_BACKEND_URL', 'PULUMI_CONFIG_PASSPHRASE_FILE', 'PROXMOX_VE_API_TOKEN'];
export const SKIP_POLICIES = skipPolicies('the first roll after the update checks them');

type Size = Partial<Record<'controlPlanes' | 'workers', number>>;

/** Gives the lab's project the program and the command of a checkout. */
export function installFrom(engine: EngineLab, checkout: string): void {
  const { project, environment, lab } = engine;
  const program = parseDocument(readFileSync(join(checkout, 'Pulumi.yaml'), 'utf8'));
  program.set('main', join(checkout, (program.get('main') as string | undefined) ?? ''));
  writeFileSync(join(project, 'Pulumi.yaml'), program.toString());
  rmSync(join(project, 'node_modules'));
  symlinkSync(join(checkout, 'node_modules'), join(project, 'node_modules'));
  const own = checkout === REPOSITORY ? [] : [join(checkout, 'lab/launchers'), join(project, 'plugins')];
  environment.PATH = [...own, lab.processEnvironment().PATH].join(delimiter);
}

/** A project in the current lab, in which either an earlier release is installed, or this one. */
export class EarlierCluster {
  private installed = REPOSITORY;

  private constructor(
    readonly engine: EngineLab,
    private readonly format: Release['format'],
    private readonly earlier: string,
  ) {}

  static async start(release: Release, { base = 230 + release.format, hosts = 1 } = {}): Promise<EarlierCluster> {
    const { format } = release;
    const earlier = await checkoutOf(release);
    // The lab adds its workloads once these nodes exist.
    const nodes = ['a node that is never built'];
    const inventory = { hosts: productionInventory(testNetwork(base)).hosts.slice(0, hosts) };
    const engine = await EngineLab.start({ base, nodes, inventory, withoutStackFile: true });
    // The earlier release must not build its own tools.
    engine.environment.PROX_OPS_TOOLS_FROM_PATH = '1';
    if (format === 1) {
      // Two of the current emulated plugins refuse its program.
      const plugins = join(engine.project, 'plugins');
      mkdirSync(plugins);
      symlinkSync(join(earlier, 'lab/plugins/bin/pulumi-resource-command'), join(plugins, 'pulumi-resource-command'));
      symlinkSync(join(__dirname, 'talosPlugin.js'), join(plugins, 'pulumi-resource-talos'));
    }
    return new EarlierCluster(engine, format, earlier);
  }

  install(release: 'earlier' | 'current'): void {
    this.installed = release === 'earlier' ? this.earlier : REPOSITORY;
    installFrom(this.engine, this.installed);
  }

  /** Writes the stack file of the control planes and the workers, each with a data disk. Format 1 has no `init`. */
  async describe({ controlPlanes = 1, workers = WORKERS.length }: Size = {}): Promise<void> {
    const { lab, project, stackFile } = this.engine;
    const { network } = lab.world;
    if (this.format === 1) {
      const text = readFileSync(join(__dirname, 'stack.yaml'), 'utf8');
      writeFileSync(stackFile, text.replaceAll('127.0.', `127.${network.base}.`));
      for (const node of WORKERS.slice(workers)) setKey(this.engine, `nodes.${node}`, undefined);
    } else {
      const { PROXMOX_VE_ENDPOINT: endpoint = '', PROXMOX_VE_API_TOKEN: token = '' } = lab.processEnvironment();
      const { fingerprint256 } = (await readCertificate(new URL(endpoint).origin)).certificate;
      writeFileSync(join(project, 'token'), token, { mode: 0o600 });
      await this.succeeds(
        ...['init', '--yes', '--fingerprint', fingerprint256, '--token-file', 'token'],
        ...[
          '--image-factory',
          network.imageFactoryUrl,
          '--control-planes',
          `${controlPlanes}`,
          '--workers',
          `${workers}`,
        ],
      );
    }
    this.set(['roles', 'worker', 'dataDisk'], 20);
    this.set(['releases', 'a'], { talos: 'v1.12.4', kubernetes: 'v1.34.1' });
    if (this.format > 1) this.set(['talos', 'contract'], 'v1.12');
    this.set(['rollout'], { healthPasses: 1, nodeReadyTimeout: 90, evictUnmanagedPods: true });
  }

  /** Lets the earlier release build the cluster from slot a. Slot b has the next minor release of Talos. */
  async build(size: Size = {}): Promise<void> {
    this.install('earlier');
    await this.describe(size);
    await this.succeeds('release', 'v1.13.9');
    this.set(['releases', 'active'], 'a');
    // It does not wait for the API server before it creates objects in Kubernetes.
    if (this.format === 1) this.set(['addons'], { driverAccess: false });
    await this.succeeds('up', ...SKIP_POLICIES);
  }

  /** Sets a key of the stack file. */
  set([section, ...path]: string[], value: unknown): void {
    editStack(this.engine, (document) => document.setIn(['config', `prox-ops:${section}`, ...path], value));
  }

  /** Runs a program with only the variables that a user of this format has. */
  run(...command: string[]): Promise<Finished> {
    return this.engine.runWith({}, 'env', ...this.unset().flatMap((name) => ['-u', name]), ...command);
  }

  private unset(): string[] {
    return this.format === 1 ? [] : SAVED_VARIABLES;
  }

  /** Runs `prox-ops` of the installed release. */
  proxOps(...args: string[]): Promise<Finished> {
    return this.run(process.execPath, join(this.installed, 'driver/bin/prox-ops.js'), ...args);
  }

  /** Starts `prox-ops` of the installed release, and does not wait for it. */
  begin(...args: string[]): ChildProcess {
    const unset = Object.fromEntries(this.unset().map((name) => [name, undefined as never]));
    return this.engine.start(process.execPath, [join(this.installed, 'driver/bin/prox-ops.js'), ...args], unset);
  }

  async succeeds(...args: string[]): Promise<string> {
    const { code, stdout, output } = await this.proxOps(...args);
    assert.equal(code, 0, `prox-ops ${args.join(' ')}\n${output}`);
    return stdout;
  }

  /** Where `init` has saved the state and its keys: in the project before 0.11.0, and else in the private folder. */
  saved(): SavedAccess {
    return savedAccess(this.engine.project, 'lab');
  }

  pulumi(...args: string[]): Promise<Finished> {
    const { state, passphrase } = this.saved();
    const saved = {
      PULUMI_BACKEND_URL: `file://${state}`,
      PULUMI_CONFIG_PASSPHRASE_FILE: passphrase,
    };
    return this.engine.pulumi(args, this.format === 1 ? {} : saved);
  }

  /** The node's VM, as Proxmox has it. */
  vm(node: string) {
    const { lab } = this.engine;
    const { vmid } = lab.status().vms.find(({ name }) => name === node) ?? assert.fail(`${node} has no VM`);
    const { generation, disks, memory } = lab.parts.proxmox.hardware(vmid)!;
    return { generation, memory, dataDisk: disks.find(({ slot }) => slot === 'scsi1') ?? assert.fail('no data disk') };
  }
}

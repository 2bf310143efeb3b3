import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { patchLayers } from '../../config/machines/machinePatches';
import { installerImage, type NodePlan, planCluster, targetOf } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { cloudInitOf } from '../../config/machines/cloudInit';
import { vmHardware } from '../../config/machines/vmHardware';
import { newSecrets, renderMachine } from '../../driver/stack/renderMachine';
import { Closers } from '../../lab/daemon/closers';
import { command } from '../../lab/real/command';
import { writeCloudInit } from '../../lab/vm/cloud-init';
import { startDhcpServer } from '../../lab/real/dhcp-server';
import type { Platform } from '../../lab/vm/imager';
import { ensureVmParts, SCHEMATICS, type VmParts } from '../../lab/vm/parts';
import { Qemu } from '../../lab/vm/qemu';
import { openSite, runInVm } from '../../lab/vm/site';
import { TalosCli } from '../../operations/src/clients/talos';
import { openStep, type Step } from '../../operations/src/step/step';
import { acquireLease } from '../../operations/src/lease/rolloutLease';
import { awaitNewMachine } from '../../operations/src/node/ownMachine';
import { realClock } from '../../operations/src/runtime/time/clock';
import { defaultCacheDirectory, ensureTools } from '../../tools/index';
import { World } from '../operations/support/world';
import { eventually, MINUTE } from '../real/harness';
import { type Progress, progressLine } from '../../operations/src/runtime/contract/progress';

export const GIB = 2 ** 30;
/** Milliseconds for one boot, or one installation. It is enough with a quarter of a core. */
export const STAGE = 20 * MINUTE;

/** The first node of a stack file as a real VM. Its console and the reports of its steps stay in the cache. */
export class VmNode {
  private readonly closers = new Closers();
  private running: Qemu | undefined;

  private constructor(
    readonly config: StackConfig,
    readonly plan: NodePlan,
    readonly talos: TalosCli,
    private readonly secrets: string,
    private readonly parts: VmParts,
    private readonly folder: string,
  ) {}

  /** With empty data disks, and switched off. With `metal`, it has DHCP and no cloud-init. */
  static async create(config: StackConfig, platform: Platform = 'nocloud'): Promise<VmNode> {
    process.env['PROX_OPS_TALOSCTL'] = (await ensureTools(['talosctl'])).talosctl;
    const parts = await ensureVmParts(platform, console.log);
    const folder = join(defaultCacheDirectory(), 'vm');
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(join(folder, 'files'), { recursive: true, mode: 0o700 });
    const [plan, secrets] = [planCluster(config).first, await newSecrets()];
    const talosconfig = await new TalosCli('').clientOf(secrets);
    const node = new VmNode(config, plan, new TalosCli(talosconfig), secrets, parts, folder);
    node.closers.add(() => rmSync(node.file('.'), { recursive: true }));
    node.closers.add(() => node.running?.cutPower());
    writeFileSync(node.file('talosconfig'), talosconfig);
    await openSite(parts, node.file('.'), node.closers);
    if (platform === 'metal') {
      const lease = { mac: plan.nics[0]!.mac, address: plan.address };
      node.closers.add(await startDhcpServer(parts.debian, node.file('.'), [lease]));
    }
    return node;
  }

  get qemu(): Qemu {
    assert.ok(this.running, 'the VM was never started');
    return this.running;
  }

  /** What all its VMs have printed. */
  get console(): string {
    return readFileSync(join(this.folder, 'console.log'), 'utf8');
  }

  /** Its machine configuration with this stack file. */
  render(config = this.config): Promise<string> {
    const plan = planCluster(config).first;
    const patches = patchLayers(config, plan, installerImage(config, SCHEMATICS.disk, plan.release.talos));
    return renderMachine(config, plan, this.secrets, patches, { validate: true });
  }

  /** The machine configuration of an owner who has followed Talos' guide. */
  async generate(release: { talos: string; kubernetes: string }, patch: object): Promise<string> {
    writeFileSync(this.file('secrets.yaml'), this.secrets);
    return command(process.env['PROX_OPS_TALOSCTL']!, [
      ...['gen', 'config', 'byhand', `https://${this.plan.address}:6443`, '--with-secrets', this.file('secrets.yaml')],
      ...['--talos-version', release.talos, '--kubernetes-version', release.kubernetes.slice(1)],
      ...['--config-patch', JSON.stringify(patch), '--output-types', 'controlplane', '--output', '-'],
    ]);
  }

  /** Cuts the power of the old VM, and starts one with a new system disk. Returns in maintenance mode. */
  async newVm(): Promise<void> {
    await this.running?.cutPower();
    const { config, plan, parts } = this;
    const volumes = plan.dataDisks.map(({ slot }) => `local:data${slot}`);
    const { disks = [], networkDevices = [], memory, smbios } = vmHardware(config, plan, volumes);
    await command('cp', ['--sparse=always', join(parts.disk, 'disk.raw'), this.file(disks[0]!.interface)]);
    for (const disk of disks) {
      const file = this.file(disk.interface);
      writeFileSync(file, '', { flag: 'a' });
      // As in Proxmox, a kept disk that has grown does not shrink.
      truncateSync(file, Math.max(statSync(file).size, disk.size! * GIB));
    }
    const macs = networkDevices.map(({ macAddress }) => macAddress!);
    const ip = cloudInitOf(config, plan).ipConfigs[0]?.ipv4 as { address: string; gateway: string };
    this.running = await Qemu.start(parts.debian, {
      uuid: smbios!.uuid!,
      memory: memory!.dedicated!,
      disks: disks.map(({ interface: slot, serial }) => ({ slot, serial, file: this.file(slot) })),
      macs,
      ...(parts.platform === 'nocloud' && {
        cloudInit: await writeCloudInit(parts.debian, this.file('.'), { hostname: plan.name, mac: macs[0]!, ...ip }),
      }),
      console: join(this.folder, 'console.log'),
    });
    await soon(async () => assert.equal((await this.talos.maintenanceStatus(plan.address)).stage, 'maintenance'));
  }

  /** Does what the program and the Talos provider do for a new cluster. */
  async configure(configuration?: string): Promise<void> {
    writeFileSync(this.file('machine.yaml'), configuration ?? (await this.render()));
    const { address } = this.plan;
    const talosctl = (...args: string[]) =>
      command(process.env['PROX_OPS_TALOSCTL']!, [...args, '--nodes', address], { killAfterMs: 3 * MINUTE });
    await awaitNewMachine(targetOf(this.plan), this.talos, STAGE / 1000);
    await talosctl('apply-config', '--insecure', '--file', this.file('machine.yaml'));
    await soon(async () => assert.match(await this.talos.serviceState(address, 'etcd'), /^Preparing/));
    await soon(() => talosctl('bootstrap', '--talosconfig', this.file('talosconfig'), '--endpoints', address));
    await this.runs();
  }

  /** After a bootstrap, Talos reaches the stage `running` before etcd has started. A reboot then would undo it. */
  async runs(): Promise<void> {
    const { address, name } = this.plan;
    const hostname = this.parts.platform === 'metal' ? /^talos-\w{3}-\w{3}$/ : new RegExp(`^${name}$`);
    await soon(async () => assert.equal((await this.talos.machineStatus(address)).stage, 'running'));
    await soon(async () => assert.match((await this.talos.etcdMembers(address))[0]?.hostname ?? '', hostname));
  }

  shell(script: string): Promise<string> {
    return runInVm(this.plan.address, script);
  }

  /** A step that holds the lease, with the real Talos client and clock. Kubernetes and Proxmox are the unit tests' fakes. */
  async step(name: string): Promise<Step> {
    const world = new World();
    world.set({ nodeReadyTimeout: STAGE / 1000 });
    world.proxmox.isOff = () => Promise.resolve(this.qemu.isOff);
    const { ctx, deps } = world.run(name);
    const report = (progress: Progress) =>
      writeFileSync(join(this.folder, 'steps.log'), `${new Date().toISOString()} ${progressLine(progress)}\n`, {
        flag: 'a',
      });
    const inputs = { ...world.inputs('c1'), node: targetOf(this.plan) };
    const faked = await openStep(name, inputs, { ...ctx, clock: realClock, report }, deps);
    const step = { ...faked, session: { ...faked.session, talos: this.talos } };
    await acquireLease(step);
    return step;
  }

  close(): Promise<void> {
    return this.closers.close();
  }

  private file(name: string): string {
    return join(this.folder, 'files', name);
  }
}

/** Repeats an assertion until it holds, for as long as a boot may take. */
export function soon(assertion: () => unknown): Promise<void> {
  return eventually(assertion, STAGE / 2_000);
}

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { KubeConfig, KubernetesObjectApi, type KubernetesObject } from '@kubernetes/client-node';
import { plannedNode } from '../../lab/daemon/service';
import { installTalos } from '../../lab/handmade/cluster';
import { makeMachines } from '../../lab/handmade/machines';
import type { HandmadeNode, HandmadeSpec } from '../../lab/handmade/spec';
import { productionInventory } from '../../lab/inventory/production';
import { cilium } from '../../lab/kubernetes/workloads/network';
import { customResourceDefinitions } from '../../lab/kubernetes/workloads/operators';
import type { Inventory } from '../../lab/world/inventory';
import type { LabNetwork } from '../../lab/world/network';
import { EngineLab } from './engine-lab';
import { testNetwork } from './network';
import { surprises, type Machine, type PlanOutput } from './unnamed-changes';

/** Options of `roll`. */
export const QUICK = ['healthPasses=1', 'watchTime=0', 'firstWatchTime=0'].flatMap((one) => [
  '--set',
  `rollout.${one}`,
]);

/** The administrator's name in the API server's audit log. */
const ADMINISTRATOR = 'admin';
const READS = new Set(['get', 'list', 'watch']);
const IGPU = {
  path: '0000:00:02.0',
  id: '8086:46d1',
  subsystemId: '8086:7270',
  iommuGroup: 0,
  description: 'UHD',
  mapping: 'igpu',
};

/** A cluster that was built without prox-ops, and a project without a stack file. */
export class HandmadeLab {
  /** Variables of the lab that the commands do not get. */
  unset: string[] = [];
  /** The stack file as `adopt` has written it, until an `up` has ended the adoption. */
  private adopted: string | undefined;

  private constructor(
    readonly engine: EngineLab,
    readonly spec: HandmadeSpec,
    /** With the administrator's secrets.yaml and talosconfig. */
    readonly folder: string,
  ) {}

  /** @param base 127.BASE.0.0/16 @param proxmox the release of Proxmox VE, and its Ceph. */
  static async start(
    base: number,
    shape: (network: LabNetwork) => HandmadeSpec,
    proxmox: Pick<Inventory, 'release' | 'ceph'> = {},
  ): Promise<HandmadeLab> {
    const network = testNetwork(base);
    const spec = shape(network);
    const hosts = productionInventory(network).hosts.map((host) => ({ ...host, pci: [IGPU] }));
    const options = {
      base,
      // The lab would install its workloads when all these nodes are Ready.
      nodes: ['absent'],
      withoutStackFile: true,
      auditedUsers: [ADMINISTRATOR],
      inventory: { hosts, ...proxmox },
    };
    const engine = await EngineLab.start(options);
    const made = new HandmadeLab(engine, spec, join(engine.project, '..', 'home'));
    try {
      const { roles } = engine.lab.parts.proxmox.site.access;
      roles.set('ProxOps', [...(roles.get('ProxOps') ?? []), 'Pool.Allocate']);
      makeMachines(engine.lab.parts, made.spec);
      const TALOSCONFIG = await installTalos((...args) => made.talosctl(...args), made.spec, made.folder);
      // A CI job may not replace the only control plane.
      Object.assign(engine.environment, { TALOSCONFIG, CI: '' });
      // Without a CNI from Talos, the owner installs one.
      if (JSON.stringify(spec.nodes[0].patches).includes('"cni":{"name":"none"}'))
        for (const manifest of cilium()) await made.create(manifest);
      const ready = (): number => engine.lab.status().kubernetes.nodes.filter((node) => node.ready).length;
      for (let left = 600; ready() < made.spec.nodes.length; left -= 1) {
        assert.ok(left > 0, 'expected Ready nodes');
        await sleep(200);
      }
      return made;
    } catch (error) {
      await engine.close();
      throw error;
    }
  }

  /** The options of a VM in Proxmox. Changes take effect. */
  vm(vmid: number): Record<string, string> {
    return this.engine.lab.parts.proxmox.site.vms.find(vmid)?.config ?? assert.fail(`there is no VM ${vmid}`);
  }

  bootId(node: string): string {
    return this.engine.lab.parts.talos.byNode(node)?.bootId ?? assert.fail(`${node} does not run`);
  }

  /** Starts the safety monitor. */
  watch(): void {
    const { monitor, parts } = this.engine.lab;
    monitor.arm(this.spec.nodes.map(({ name }) => plannedNode(parts.talos.byNode(name) ?? assert.fail(name))));
  }

  /** Adds a network of Multus on this link. */
  async attachNetwork(name: string, master: string): Promise<void> {
    await this.create(
      customResourceDefinitions().find(({ metadata }) => metadata.name.endsWith('.cncf.io')) ?? assert.fail(),
    );
    const attachment = {
      ...{ apiVersion: 'k8s.cni.cncf.io/v1', kind: 'NetworkAttachmentDefinition' },
      metadata: { name, namespace: 'default' },
      spec: { config: JSON.stringify({ cniVersion: '0.3.1', type: 'macvlan', master }) },
    };
    await this.create(attachment);
  }

  /** Waits until the API server answers, and serves the object's kind. */
  private async create(object: KubernetesObject): Promise<void> {
    for (let left = 600; ; left -= 1) {
      try {
        const config = new KubeConfig();
        config.loadFromString(await this.engine.lab.parts.kubernetes.adminKubeconfig());
        return void (await KubernetesObjectApi.makeApiClient(config).create(object));
      } catch (error) {
        if (left === 0) throw error;
        await sleep(200);
      }
    }
  }

  /** The NICs that Talos has found on the node, sorted. */
  async nicNames({ address }: HandmadeNode): Promise<string[]> {
    const links = await this.talosctl('get', 'links', '-o', 'jsonpath={.metadata.id}', '-e', address, '-n', address);
    return (links.match(/^e(th|ns)\d+$/gm) ?? []).sort();
  }

  async talosctl(...args: string[]): Promise<string> {
    const { code, stdout, output } = await this.engine.runWith({}, 'talosctl', ...args);
    assert.equal(code, 0, output);
    return stdout;
  }

  /** The arguments of `env` that run `prox-ops ARGS` without the variables in `unset`. */
  command(...args: string[]): string[] {
    return [...this.unset.flatMap((name) => ['-u', name]), process.execPath, 'node_modules/.bin/prox-ops', ...args];
  }

  /** Runs `prox-ops ARGS`, and expects this exit code, and I19 of an adoption. @returns its JSON, or else all that it printed. */
  async proxOps(expected: number, ...args: string[]): Promise<string> {
    const { monitor } = this.engine.lab;
    const run = () => this.engine.runWith({}, 'env', ...this.command(...args));
    const isFirstUp = args[0] === 'up' && this.adopted === this.stackText();
    const { code, stdout, output } = await (args[0] === 'adopt' || isFirstUp ? monitor.adopting(run) : run());
    assert.equal(code, expected, output);
    assert.deepEqual(monitor.current().invariants.find(({ invariant }) => invariant === 'I19')?.violations, []);
    if (code === 0 && args[0] === 'adopt' && !args.includes('--dry-run')) this.adopted = this.stackText();
    if (code === 0 && args[0] === 'up') this.adopted = undefined;
    return args.includes('--json') ? stdout : output;
  }

  private stackText(): string {
    const { stackFile } = this.engine;
    return existsSync(stackFile) ? readFileSync(stackFile, 'utf8') : '';
  }

  adopt(expected: number, ...args: string[]): Promise<string> {
    return this.proxOps(expected, 'adopt', '--image-factory', this.engine.lab.world.network.imageFactoryUrl, ...args);
  }

  async plan(expected: number): Promise<PlanOutput> {
    return JSON.parse(await this.proxOps(expected, 'plan', '--json', '--strategy', 'replace')) as PlanOutput;
  }

  /** Replaces one node or all, and asserts that their machines change as the plan says. @returns what it printed. */
  async roll(plan: PlanOutput, only?: string): Promise<string> {
    const nodes = this.spec.nodes.filter(({ name }) => name === (only ?? name));
    const args = only === undefined ? [] : ['--nodes', only];
    const before = await Promise.all(nodes.map(async (node) => [node, await this.machine(node)] as const));
    const output = await this.proxOps(0, 'roll', '--yes', '--strategy', 'replace', ...QUICK, ...args);
    const found = before.map(async ([node, was]) => surprises(node.name, was, await this.machine(node), plan));
    assert.deepEqual((await Promise.all(found)).flat(), []);
    return output;
  }

  async machine({ vmid, address }: HandmadeNode): Promise<Machine> {
    const configuration = await this.talosctl(
      'get',
      'machineconfig',
      'v1alpha1',
      '-o',
      'json',
      '-e',
      address,
      '-n',
      address,
    );
    return { vm: { ...this.engine.lab.parts.proxmox.site.vms.find(vmid)?.config }, configuration };
  }

  /** Every write request so far, of all APIs. */
  writes(): string[] {
    const { lab } = this.engine;
    const events = lab.world.events.all().filter((event) => event.type === 'api.write');
    const audit = readFileSync(join(lab.directory.kubernetes, 'audit.log'), 'utf8').split('\n').filter(Boolean);
    const requests = audit
      .map((line) => JSON.parse(line) as { verb: string; requestURI: string; user: { username: string } })
      .filter(({ verb, user }) => user.username === ADMINISTRATOR && !READS.has(verb));
    return [
      ...events.map(({ api, method, path }) => `${api} ${method} ${path}`),
      ...requests.map(({ verb, requestURI }) => `kubernetes ${verb} ${requestURI}`),
    ];
  }
}

/** Such a lab for the tests of this suite. It can be handed on at once, and works from the first hook on. */
export function useHandmade(...how: Parameters<typeof HandmadeLab.start>): HandmadeLab {
  const lab = Object.create(HandmadeLab.prototype) as HandmadeLab;
  before(async () => void Object.assign(lab, await HandmadeLab.start(...how)));
  after(() => lab.engine?.close());
  return lab;
}

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import type { V1NodeStatus } from '@kubernetes/client-node';
import { trustProxmoxCertificate } from '@prox-ops/operations/clients/proxmox/request';
import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import { SystemDisk } from '../../lab/talos/disk';
import { EarlierCluster } from '../compat/earlierCluster';
import { type Release, RELEASES } from '../compat/releases';
import {
  type ByHand,
  type Ended,
  type HistorySite,
  type Meanwhile,
  type Plan,
  type Status,
  sysctlsIn,
  type TrueNode,
} from '../simulation/histories/site';
import { clusterVms, coreApi, powerCut } from './engine-cluster';
import { eventsOf } from './run-events';
import { skipPolicies } from './skipPolicies';
import { eventually } from '../real/harness';

const WITHOUT_YES = ['release', 'start'];

/** The real `prox-ops` and the real engine in the lab, on a small cluster that `init` has described. */
export class LabHistory implements HistorySite {
  private readonly marked = new Set<string>();
  private runs = 0;

  constructor(readonly cluster: EarlierCluster) {}

  /** @param builtBy the release that builds the cluster. The current one takes over. */
  static async start(
    builtBy: 'earlier' | 'current',
    base: number,
    controlPlanes = 1,
    earlier: Release = Object.values(RELEASES).at(-1)!,
  ): Promise<LabHistory> {
    const cluster = await EarlierCluster.start(earlier, { base, hosts: 3 });
    try {
      cluster.install(builtBy);
      await cluster.describe({ controlPlanes, workers: 2 });
      // Proxmox migrates a VM with a kept disk only on shared storage.
      for (const key of ['storage', 'dataStorage']) cluster.set(['proxmox', key], 'vms-ceph');
      for (const role of ['controlplane', 'worker']) cluster.set(['roles', role, 'memory'], 4096);
      for (const key of ['watchTime', 'firstWatchTime']) cluster.set(['rollout', key], 0);
      await cluster.succeeds('up', '--yes');
      await cluster.succeeds('talosconfig', 'talosconfig');
      cluster.install('current');
      return new LabHistory(cluster);
    } catch (error) {
      await cluster.engine.close();
      throw error;
    }
  }

  get text(): string {
    return readFileSync(this.cluster.engine.stackFile, 'utf8');
  }

  set text(text: string) {
    writeFileSync(this.cluster.engine.stackFile, text);
  }

  async run(args: string[], killedAt?: number, meanwhile?: Meanwhile): Promise<Ended> {
    const [command = ''] = args;
    const isRun = !WITHOUT_YES.includes(command) && !args.includes('--clear');
    // The policies take a third of the time, so only every fourth run has them.
    const policies =
      ['roll', 'rollback'].includes(command) && isRun && this.runs++ % 4 !== 0
        ? skipPolicies('other runs of this history check them')
        : [];
    const child = this.cluster.begin(...args, ...(isRun ? ['--yes', '--json'] : []), ...policies);
    let phases = 0;
    let due = meanwhile;
    child.stdout?.on('data', (chunk: Buffer) => {
      const before = phases;
      phases += chunk.toString().split('"type":"phase.started"').length - 1;
      if (killedAt !== undefined && before < killedAt && phases >= killedAt) powerCut(child);
      if (!due || phases < due.phases || !/"type":"(run|phase).started"/.test(chunk.toString())) return;
      due.act();
      due = undefined;
    });
    const { code, stdout, output } = await this.cluster.engine.finished(child);
    await this.cluster.engine.lab.monitor.judgement();
    const events = eventsOf({ stdout });
    const preflights = events.filter((event) => event.type === 'preflight');
    const messages = (events as { node?: string; message?: string }[]).flatMap(({ node = '', message }) =>
      message ? `${node} ${message}` : [],
    );
    return {
      exitCode: code ?? 'killed',
      ...(preflights.length > 0 && { blockers: preflights.flatMap(({ blockers }) => blockers) }),
      begun: events.flatMap((event) => (event.type === 'node.started' ? event.node : [])),
      output: [...messages.slice(-12), ...output.split('\n').filter((line) => !line.startsWith('{'))].join('\n'),
    };
  }

  async refresh(): Promise<void> {
    const { code, output } = await this.cluster.pulumi('refresh', '--yes', '--skip-preview');
    assert.equal(code, 0, output);
  }

  async status(): Promise<Status> {
    const { differences, unread, causes, lease, situation } = JSON.parse(
      await this.cluster.succeeds('status', '--json'),
    );
    return { differences, unread, causes, isUnfinished: Boolean(lease?.inProgress.length) || situation !== undefined };
  }

  async plan(): Promise<Plan | undefined> {
    const { stdout } = await this.cluster.proxOps('plan', '--json');
    return stdout.startsWith('{') && stdout.includes('"blockers"') ? JSON.parse(stdout) : undefined;
  }

  async byHand(node: string, change: ByHand): Promise<void> {
    const { lab } = this.cluster.engine;
    const { vmid, host } = lab.status().vms.find(({ name }) => name === node) ?? assert.fail(`${node} has no VM`);
    const path = `/nodes/${host}/qemu/${vmid}`;
    if (change.what === 'migrate')
      await this.proxmox.task(host, 'POST', `${path}/migrate?target=${change.host}&online=1&with-local-disks=1`);
    else if (change.what === 'stop') await this.proxmox.task(host, 'POST', `${path}/status/stop`);
    else if (change.what === 'memory') await this.proxmox.call('PUT', `${path}/config?memory=${change.memory}`);
    else if (change.what === 'upgrade') await this.upgrade(node, change.talos);
    else if (change.what === 'kubelet') {
      const patch = JSON.stringify({ machine: { kubelet: { image: `ghcr.io/siderolabs/kubelet:${change.version}` } } });
      await this.talosctl(node, 'patch', 'machineconfig', '--patch', patch);
      await this.until(node, ({ nodeInfo }) => nodeInfo?.kubeletVersion === change.version);
    } else {
      const patch = JSON.stringify({ machine: { sysctls: { [change.sysctl]: change.value } } });
      await this.talosctl(node, 'patch', 'machineconfig', '--patch', patch, '--mode', change.mode ?? 'auto');
    }
  }

  async nodes(): Promise<Record<string, TrueNode>> {
    const { engine } = this.cluster;
    const { vms, machines } = engine.lab.status();
    const { items } = await (await coreApi(engine)).listNode().catch(() => ({ items: [] }));
    const found = clusterVms(engine)
      .filter(({ template }) => !template)
      .map(async ({ name, vmid, host, running: runs }) => {
        const { talos = '' } = machines.find((one) => one.vmid === vmid) ?? {};
        const { memory } = await this.proxmox.call<{ memory: string }>('GET', `/nodes/${host}/qemu/${vmid}/config`);
        const { bootID: boot = '', kubeletVersion: kubernetes = '' } =
          items.find(({ metadata }) => metadata?.name === name)?.status?.nodeInfo ?? {};
        const hardware = engine.lab.parts.proxmox.hardware(vmid);
        const sysctls = sysctlsIn(hardware && SystemDisk.of(hardware)?.configuration);
        return [name, { talos, kubernetes, host, memory: Number(memory), sysctls, runs, boot }] as const;
      });
    for (const name of this.marked) if (!vms.some((vm) => vm.name === name)) this.marked.delete(name);
    return Object.fromEntries(await Promise.all(found));
  }

  /** Each data disk gets a mark, which the node must keep for as long as it has a VM. */
  violations(): string[] {
    const { lab } = this.cluster.engine;
    const { vms, failures } = lab.status();
    const lost = vms.flatMap(({ name, vmid }) => {
      const disk = lab.parts.proxmox.hardware(vmid)?.disks.find(({ slot }) => slot === 'scsi1');
      if (!disk) return [];
      const isLost = this.marked.has(name) && disk.content.state['photos'] !== name;
      disk.content.state['photos'] = name;
      this.marked.add(name);
      return isLost ? `${name} has lost its data` : [];
    });
    // The monitor needs the lab's workloads for most other invariants.
    const checked = lab.monitor
      .current()
      .invariants.filter(({ invariant }) => ['I15', 'I16', 'I17'].includes(invariant));
    return [
      ...lost,
      ...checked.flatMap(({ invariant, violations }) => violations.map(({ what }) => `${invariant}: ${what}`)),
      ...failures.map(({ part, message }) => `the lab's ${part} has failed: ${message}`),
    ];
  }

  private get proxmox(): ProxmoxWriter {
    const environment = this.cluster.engine.lab.processEnvironment();
    const { PROXMOX_VE_ENDPOINT: endpoint = '', PROXMOX_VE_API_TOKEN: token = '' } = environment;
    trustProxmoxCertificate(readFileSync(environment['NODE_EXTRA_CA_CERTS'] ?? '', 'utf8'));
    return new ProxmoxWriter(new URL(endpoint).origin, token, realClock);
  }

  private async upgrade(node: string, talos: string): Promise<void> {
    const installer = /image: "?(\S*-installer\/\w+):/.exec(
      await this.talosctl(node, 'get', 'machineconfig', '-o', 'yaml'),
    );
    await this.talosctl(node, 'upgrade', '--image', `${installer?.[1]}:${talos}`, '--drain=false', '--wait=false');
    await this.until(node, ({ nodeInfo }) => nodeInfo?.osImage === `Talos (${talos})`);
  }

  /** A person waits until the node is Ready again. */
  private until(node: string, isDone: (status: V1NodeStatus) => boolean): Promise<unknown> {
    return eventually(async () => {
      const { status = {} } = await (await coreApi(this.cluster.engine)).readNode({ name: node });
      assert.ok(isDone(status) && status.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True'));
    });
  }

  async talosctl(node: string, ...args: string[]): Promise<string> {
    const { engine } = this.cluster;
    const address = engine.lab.status().machines.find((machine) => machine.node === node)?.address ?? '';
    const target = ['--talosconfig', 'talosconfig', '-e', address, '-n', address];
    const { code, stdout, output } = await engine.runWith({}, 'talosctl', ...args, ...target);
    assert.equal(code, 0, output);
    return stdout;
  }
}

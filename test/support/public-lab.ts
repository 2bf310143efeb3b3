import assert from 'node:assert/strict';
import { StackState } from '../../driver/engine/state/state';
import { hasAppliedInputs } from '../../driver/engine/vms/appliedVm';
import type { HandmadeNode, HandmadeSpec } from '../../lab/handmade/spec';
import type { LabNetwork } from '../../lab/world/network';
import { editStack, setKey } from './engine-cluster';
import { macFor } from './handmade';
import type { HandmadeLab } from './handmade-lab';
import { GATEWAY, VIP, type PublicCluster } from './public-clusters';
import { rawStack } from './stack-files';

const HOSTS = ['baldar', 'odin', 'thor'];

/** A public cluster in the lab. Node N has the address 10.20.67.N and the VM id 10N, in the /16 of the lab's DHCP server. */
export function inLab(kind: PublicCluster): (network: LabNetwork) => HandmadeSpec {
  return (network) => {
    const [vip, gateway] = [network.map('10.20.67.20'), network.map('10.20.66.1')];
    const moved = <T>(value: T): T => {
      const text = JSON.stringify(value).replaceAll('192.0.2.0/', `127.${network.base}.0.0/`);
      return JSON.parse(text.replaceAll(VIP, vip).replaceAll(GATEWAY, gateway).replaceAll('/24', '/16')) as T;
    };
    const nodes = Object.entries(kind.nodes).map(([name, role], index): HandmadeNode => {
      const address = network.map(`10.20.67.${index + 1}`);
      const node = { name, role, address, mac: macFor(address).toLowerCase(), host: HOSTS[index % HOSTS.length]! };
      const options = Object.entries(moved(kind.vm(node))).map(([key, value]) => [key, toCreate(key, value)]);
      const { extensions = ['qemu-guest-agent'] } = kind;
      const isFromIso = kind.vm(node)['ide2']?.includes(':iso/') === true;
      return {
        ...{ ...node, vmid: 101 + index, patches: moved(kind.patches(node)) },
        options: { net0: `virtio=${macFor(address)},bridge=vmbr0`, ...Object.fromEntries(options) },
        extensions: (Array.isArray(extensions) ? extensions : extensions(node)).map((one) => `siderolabs/${one}`),
        ...(kind.extensions && { fromImager: true }),
        ...(isFromIso ? { fromIso: true } : kind.isMetal && { platform: 'metal' }),
        ...(isFromIso && kind.layer === 'platform' && { dashboard: { gateway, nameserver: gateway } }),
      };
    });
    const [first = assert.fail(), ...others] = nodes;
    const endpoint = `https://${kind.hasVip ? vip : first.address}:6443`;
    const { talos, rewrite } = kind;
    return { clusterName: 'home', endpoint, talos, rewrite, kubernetes: 'v1.34.1', nodes: [first, ...others] };
  };
}

/** An option as `qm create` takes it. */
function toCreate(key: string, value: string): string {
  const size = /0$/.test(key) ? Number(key === 'efidisk0') : /size=(\d+)G/.exec(value)?.[1];
  return value
    .replace(/:disk-\d+/, `:${size}`)
    .replace(/,size=\w+/, '')
    .replace('cloudinit,media=cdrom', 'cloudinit');
}

export async function assertNothingToDo(lab: HandmadeLab): Promise<void> {
  const output = await lab.proxOps(0, 'plan');
  assert.match(output, /Nothing to do/);
  assert.doesNotMatch(output, /by hand|manual(ly| changes)|outside of prox-ops/);
}

/** Runs `adopt`, which must name no loss, and `up`. Then the plan must be empty. */
export async function adoptUnnoticed(lab: HandmadeLab, args: string[] = []): Promise<void> {
  const output = await adoptAndUpdate(lab, args, async () => {
    const state = new StackState(JSON.parse(await lab.engine.pulumiSucceeds('stack', 'export')));
    for (const { name } of lab.spec.nodes) assert.ok(hasAppliedInputs(state, name), name);
  });
  assert.doesNotMatch(output, /✗/);
  await assertNothingToDo(lab);
}

/**
 * `adopt` writes to no API. The first `up` gives each VM only tags, notes and a startup order, and no machine notices anything.
 * @param beforeUp what the owner does in between. @returns what `adopt` has printed.
 */
export async function adoptAndUpdate(lab: HandmadeLab, args: string[] = [], beforeUp?: () => unknown): Promise<string> {
  const machines = () =>
    Promise.all(
      lab.spec.nodes.map(async (node) => {
        const { vm, configuration } = await lab.machine(node);
        return { boot: lab.bootId(node.name), configuration, vm: { ...vm, tags: '', description: '', startup: '' } };
      }),
    );
  const [before, earlier] = [await machines(), lab.writes()];
  const output = await lab.adopt(0, ...args);
  assert.deepEqual(lab.writes(), earlier);
  assert.equal(rawStack(lab.engine.stackFile)['adopted'], undefined);
  await beforeUp?.();
  await lab.proxOps(0, 'up');
  assert.deepEqual(await machines(), before);
  const ofNodes = `^(talos|kubernetes)|/qemu/(${lab.spec.nodes.map(({ vmid }) => vmid).join('|')})\\b(?!/config$)`;
  const toNodes = (writes: string[]) => writes.filter((write) => new RegExp(ofNodes).test(write));
  assert.deepEqual(toNodes(lab.writes()), toNodes(earlier));
  return output;
}

/** Adds vm.max_map_count to these patches, and shortens the waits of `up`. */
export function addSysctl({ engine }: HandmadeLab, to: 'cluster' | 'worker'): void {
  const at = ['config', 'prox-ops:talos', 'patches', to];
  const patch = { machine: { sysctls: { 'vm.max_map_count': '262144' } } };
  editStack(engine, (file) => (file.hasIn(at) ? file.addIn(at, patch) : file.setIn(at, [patch])));
  setKey(engine, 'rollout', { healthPasses: 1, watchTime: 0, firstWatchTime: 0 });
}

/** Asserts that the VM is gone, and that a holder has its data disk, whose `photos` are the node's name. @returns the volume. */
export function assertHeld(lab: HandmadeLab, node: string, vmid: number): string {
  const { vms, volumes } = lab.engine.lab.parts.proxmox.site;
  assert.equal(vms.find(vmid), undefined);
  const { config, host } = vms.find(1_000_000 + vmid) ?? assert.fail(`${node} has no holder`);
  const volume = String(config['unused0']);
  const { content } = volumes.get(volume, host);
  assert.deepEqual([config['name'], config['protection'], content.state['photos']], [`${node}-data`, '1', node]);
  return volume;
}

/** Needs the safety monitor, which still watches for lost data (I9) after it is disarmed. @returns what `destroy` has printed. */
export async function destroyWithoutLoss(lab: HandmadeLab): Promise<string> {
  const { monitor } = lab.engine.lab;
  monitor.disarm();
  const output = await lab.proxOps(0, 'destroy', '--yes');
  const { invariants } = await monitor.judgement();
  assert.deepEqual(invariants.find(({ invariant }) => invariant === 'I9')?.violations, []);
  return output;
}

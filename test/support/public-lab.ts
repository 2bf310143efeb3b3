import assert from 'node:assert/strict';
import type { HandmadeNode, HandmadeSpec } from '../../lab/handmade/spec';
import type { LabNetwork } from '../../lab/world/network';
import { macFor } from './handmade';
import type { HandmadeLab } from './handmade-lab';
import { GATEWAY, VIP, type PublicCluster } from './public-clusters';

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

/**
 * Runs `adopt` and `up`. Each VM gets only tags, notes and a startup order, and no machine notices anything.
 * @param lost the settings that `adopt` must name as lost in a replacement.
 */
export async function adoptUnnoticed(lab: HandmadeLab, args: string[] = [], lost: string[] = []): Promise<void> {
  const machines = () =>
    Promise.all(
      lab.spec.nodes.map(async (node) => {
        const { vm, configuration } = await lab.machine(node);
        const boot = lab.engine.lab.parts.talos.byNode(node.name)?.bootId ?? assert.fail(node.name);
        return { boot, configuration, vm: { ...vm, tags: '', description: '', startup: '' } };
      }),
    );
  const before = await machines();
  const marked = (await lab.adopt(0, ...args)).match(/✗.*/g) ?? [];
  assert.deepEqual(
    marked.map((line) => /would lose (\S+)/.exec(line)?.[1] ?? line),
    lost,
  );
  await lab.proxOps(0, 'up');
  assert.deepEqual(await machines(), before);
  await assertNothingToDo(lab);
}

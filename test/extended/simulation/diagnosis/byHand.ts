import type { Backup } from '../../../../lab/proxmox/vm/model.js';
import { edited } from '../../../simulation/histories/edits';
import type { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { vmIdOf } from './troubles';

export interface Belongings {
  site: ProxmoxHistory;
  /** By node, outside of Proxmox. */
  backups: Map<string, Backup>;
}

/** The host that has no node. */
const SPARE = 'frey';

const nodesIn = (text = ''): string[] => text.match(/\b[cw]\d\b/g) ?? [];

/** The owner types it in place of VMID. */
export const freeIdFor = (node: string): number => 800 + vmIdOf(node);

/** Restores each VM, on its host if that still exists. */
export async function restore({ site, backups }: Belongings, nodes: string[], idOf = vmIdOf): Promise<void> {
  const { console: root, site: proxmox } = site.proxmox;
  for (const node of nodes) {
    const [vmid, backup] = [idOf(node), backups.get(node)!];
    const vm = proxmox.vms.find(vmid);
    const own = vm?.host ?? site.site.file.read().config.nodes[node]!.host;
    const host = proxmox.hosts.find(own) ? own : SPARE;
    if (vm?.power) await root.run(['qm', 'stop', `${vmid}`]);
    // A lost host leaves the drive on shared storage, and Proxmox refuses to create it again.
    for (const volume of vm ? [] : proxmox.volumes.all())
      if (volume.volid.endsWith(`vm-${vmid}-cloudinit`)) proxmox.volumes.free(volume);
    const file = { name: `backup/vzdump-qemu-${vmid}.vma.zst`, format: 'vma.zst', bytes: 1, content: { state: {} } };
    const { volid: archive } = proxmox.volumes.store('local', host, { ...file, type: 'backup', backup });
    await root.request('POST', `/nodes/${host}/qemu`, { vmid, archive, force: 1, 'allow-identity-mismatch': 1 });
  }
}

/** The owner finds what is wrong inside these machines, and restarts them. */
export function repair({ site }: Belongings, nodes: string[]): void {
  const { machines } = site.site.world;
  for (const vm of nodes.map((node) => machines.of(node)!)) {
    Object.assign(vm, { broken: undefined, hasOldEtcd: false });
    machines.reboot(vm);
  }
}

function broken({ site }: Belongings): string[] {
  return [...site.site.world.machines.vms.values()].flatMap((vm) => (vm.broken || vm.hasOldEtcd ? vm.name : []));
}

type Act = (owner: Belongings, found: string[]) => unknown;

/** What advice may ask of a person, and what that person does. Names and ids come from the advice. */
export const BY_HAND: [says: RegExp, act: Act][] = [
  [/Proxmox backups of (.+), restore them with the same VM ids/, (owner, [nodes]) => restore(owner, nodesIn(nodes))],
  [
    /Open the console of VM (\d+) in Proxmox, reset the machine, and choose the previous Talos in its boot menu/,
    ({ site: { site } }, [id]) => site.world.machines.bootFromMenu(site.world.machines.vms.get(Number(id))!),
  ],
  [
    /If Proxmox has a backup of (\w+) with its data disk, restore it with a free VM id/,
    (owner, [node]) => restore(owner, [node!], freeIdFor),
  ],
  [
    /To keep it, set (nodes\.\w+\.host): (\w+)/,
    ({ site }, [key, value]) => (site.text = edited(site.text, [{ key: key!, value }])),
  ],
  [/its host (\w+) is offline\. Switch that host on/, ({ site }, [host]) => site.proxmox.byHand.bootHost(host!)],
  [/Make sure that (\w+) never starts again/, ({ site }, [host]) => site.proxmox.byHand.removeHostFolder(host!)],
  [
    /Set (nodes\..+) to another host/,
    ({ site }, [keys]) =>
      (site.text = edited(
        site.text,
        nodesIn(keys).map((node) => ({ key: `nodes.${node}.host`, value: SPARE })),
      )),
  ],
  [
    /raise nodes\.(\w+)\.hardware\.memory/,
    ({ site }, [node]) => {
      site.text = edited(site.text, [{ key: `nodes.${node}.hardware.memory`, value: 16384 }]);
      const { machines } = site.site.world;
      const { onBoot } = machines;
      machines.onBoot = (vm) => (vm.name === node && (vm.broken = undefined), onBoot(vm));
    },
  ],
  [
    /Stop and remove (.+) in Proxmox/,
    ({ site }, [vms]) => nodesIn(vms).forEach((node) => site.proxmox.byHand.remove(vmIdOf(node))),
  ],
  [/Look at the console of (\w+), and check that/, (owner, [node]) => repair(owner, [node!])],
  [/look at their consoles, and restart those that hang/, (owner) => repair(owner, broken(owner))],
  [/at the consoles of .*, and restart those that hang/, (owner) => repair(owner, broken(owner))],
  [/If Proxmox has a backup of (\w+), restore it over VM/, (owner, [node]) => restore(owner, [node!])],
  [/Bring (.+) back first/, (owner, [nodes]) => repair(owner, nodesIn(nodes))],
  [
    /Bring the storage (\S+) back on (\w+)/,
    ({ site }, [storage, host]) => site.proxmox.byHand.reviveStorage(host!, storage!),
  ],
  [
    /Start the other hosts/,
    ({ site: { proxmox } }) => {
      for (const { name } of proxmox.site.hosts.all())
        if (proxmox.site.world.faults.has('host-offline', name)) proxmox.byHand.bootHost(name);
    },
  ],
  [/To read its logs: npx prox-ops health (\w+)/, (owner, [node]) => repair(owner, [node!])],
];

/** Some troubles are only wrong answers of the clients. Each ends with the advice that would cure it, and with no other. */
export const CURES: Record<string, RegExp> = {
  'proxmox silent': /Proxmox API does not answer.* Make it reachable from this machine/,
  'token refused': /Put a valid API token where the old one is/,
  'certificate authority': /Set proxmox\.certificate in the stack file/,
  'certificate name': /set proxmox\.endpoint: https:\/\/pve\.example\.org/,
  'certificate time': /Check the clock of this machine/,
  'no quorum': /Start the other hosts/,
  'no third vote': /Switch thor on/,
  'clock wrong': /Correct the date and time of this machine/,
  'certificates expired': /npx prox-ops secrets rotate$/,
  'state outdated': /Use the folder that changed it/,
  'host statistics': /systemctl restart pvestatd/,
  'host silent': /Check the network between the hosts/,
  'storage full': /Free some space/,
  'other address': /Set the address of \w+ back to /,
  'other authorities': /npx prox-ops secrets accept/,
  'no gateway': /Bring the gateway back/,
  'no name server': /Bring the name server back/,
  'no time': /Bring the time server back/,
  'no registry': /Bring the registry back/,
  'talos silent': /Check that this machine reaches port 50000/,
  'etcd full': /talosctl .* etcd defrag/,
  'etcd nearly full': /talosctl .* etcd defrag/,
  'no leader': /Check that the control planes reach each other/,
  'linstor silent': /Look at its pod/,
  'satellite offline': /repair its satellite pod/,
  'satellite flagged': /linstor node restore w2/,
  'satellite leftover': /linstor node delete c1/,
  'split brain': /discard the changes of the other one/,
  'replicas disconnected': /reach each other on DRBD's ports/,
  'replicas syncing': /Wait until synchronisation ends/,
  'replica failed': /Check the storage pool and the disk/,
  'api refuses': /Correct the credentials/,
  'api silent': /check that this machine reaches their network/,
};

import { stringify } from 'yaml';
import type { Composition } from '../daemon/compose.js';
import type { HandmadeSpec } from './spec.js';

/** Creates and starts the VMs, as an administrator does with `scp` and `qm`. They wait in maintenance mode. */
export function makeMachines(
  { proxmox, metal: computers, images }: Pick<Composition, 'proxmox' | 'metal' | 'images'>,
  spec: HandmadeSpec,
): void {
  const { byHand, site } = proxmox;
  for (const pool of new Set(spec.nodes.flatMap((node) => node.pool ?? []))) site.pools.create(pool);
  for (const {
    name,
    host,
    vmid,
    pool,
    options,
    extensions: officialExtensions,
    metal,
    address,
    ...system
  } of spec.nodes) {
    const schematic = images.register(stringify({ customization: { systemExtensions: { officialExtensions } } }));
    if (metal) {
      const image = { schematic, version: spec.talos, platform: 'metal' as const };
      computers.add({ ...metal, name, id: vmid, address: `${address}/${metal.prefix}`, image });
      continue;
    }
    const { fromIso, installer } = system;
    const [image, platform] = fromIso ? [`iso/${name}.iso`, 'metal' as const] : [`import/${name}.raw`, system.platform];
    byHand.putImage(host, 'local', image, {
      ...(installer === undefined ? { schematic, version: spec.talos } : images.resolveInstaller(installer)),
      ...(platform && { platform }),
      ...(system.fromImager && { fromImager: true }),
      ...(system.secureBoot && { signed: true, secureBoot: true }),
    });
    const [slot, disk] = Object.entries(options).find(([, value]) => /^[\w-]+:0(,|$)/.test(value)) ?? [];
    if (slot === undefined) throw new Error(`${name}: expected a system disk like local-lvm:0, found none`);
    const all = fromIso
      ? { boot: `order=${slot};ide2;net0`, ...options, ide2: `local:${image},media=cdrom` }
      : { boot: `order=${slot}`, ...options, [slot]: `${disk},import-from=local:${image}` };
    byHand.create({ name: options['name'] ?? name, host, vmid, options: all });
    const { content } = proxmox.hardware(vmid)?.disks[0] ?? {};
    if (content) Object.assign(content.state, { generatedName: name, dashboard: system.dashboard });
    byHand.grow(vmid, slot, 20);
    if (pool !== undefined) site.pools.add(pool, vmid);
    byHand.start(vmid);
  }
}

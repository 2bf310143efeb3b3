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
    const image = `import/${name}.raw`;
    byHand.putImage(host, 'local', image, {
      ...(system.installer === undefined
        ? { schematic, version: spec.talos }
        : images.resolveInstaller(system.installer)),
      ...(system.platform && { platform: system.platform }),
      ...(system.secureBoot && { signed: true, secureBoot: true }),
    });
    const [slot, disk] = Object.entries(options).find(([, value]) => /^[\w-]+:0(,|$)/.test(value)) ?? [];
    if (slot === undefined) throw new Error(`${name}: expected a system disk like local-lvm:0, found none`);
    const all = { boot: `order=${slot}`, ...options, [slot]: `${disk},import-from=local:${image}` };
    byHand.create({ name: options['name'] ?? name, host, vmid, options: all });
    byHand.grow(vmid, slot, 20);
    if (pool !== undefined) site.pools.add(pool, vmid);
    byHand.start(vmid);
  }
}

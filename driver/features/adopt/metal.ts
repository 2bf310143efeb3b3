import type { TalosCli } from '@prox-ops/operations/clients/talos';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { textsIn } from '../../../config/reading/values';
import { mainDocument } from '@prox-ops/operations/talosForm/mainDocument';
import type { Findings } from './findings';
import { nestedValue, asText, type LiveNode } from './liveCluster';
import type { Pair } from './pairing';

type Talos = Pick<TalosCli, 'specs' | 'volumes'>;

/**
 * The nodes that the user has named with `--metal`. A node is never taken for one only because its VM was not found: the token
 * may not see that VM, or its host may be offline.
 * @param wanted true: all. @param satellites names of the nodes that have a storage pool in LINSTOR.
 */
export async function readMetal(
  talos: Talos,
  nodes: LiveNode[],
  wanted: string[] | true,
  satellites: string[],
  findings: Findings,
): Promise<Pair[]> {
  const names = nodes.map(({ name }) => name);
  for (const name of wanted === true ? [] : wanted.filter((one) => !names.includes(one)))
    findings.problem(`--metal: the cluster has no node ${name}. It has ${names.join(', ')}`);
  const pairs: Pair[] = [];
  for (const node of nodes.filter(({ name }) => wanted === true || wanted.includes(name))) {
    const { name, uuid, documents } = node;
    const vm = { vmId: 0, host: '', name, uuid, template: false, config: {} };
    const metal = await readMachine(talos, node, satellites.includes(name), findings);
    pairs.push({ node, vm, options: {}, documents, metal });
  }
  return pairs;
}

async function readMachine(
  talos: Talos,
  { name, address, documents, platform }: LiveNode,
  isSatellite: boolean,
  findings: Findings,
): Promise<NonNullable<Pair['metal']>> {
  const [volumes, disks, extensions] = await Promise.all([
    talos.volumes(address),
    talos.specs(address, 'disks'),
    talos.specs(address, 'extensionstatuses'),
  ]);
  if (
    extensions.some((one) =>
      nestedValue(documentsOf(asText(nestedValue(one, 'metadata', 'extraInfo')) ?? '')[0], 'overlay'),
    )
  )
    findings.problem(
      `${name} cannot be adopted, because its image has the overlay of a board, which an upgrade would remove.`,
    );
  // The name in the configuration may belong to another disk by now, unless it is a link.
  const configured = asText(nestedValue(mainDocument(documents), 'machine', 'install', 'disk'));
  const system = asText(volumes.find(({ id }) => id === 'STATE')?.disk) ?? configured;
  // Devices of DRBD, LVM and loop files have no transport.
  const dataDisks = disks
    .filter(({ transport, readonly, cdrom }) => asText(transport) && transport !== 'iscsi' && !readonly && !cdrom)
    .flatMap(({ dev_path: path }) => (path === system ? [] : String(path)));
  // The names of disks may change with a boot, and an installation erases the one that has this name.
  const links = textsIn(disks.find(({ dev_path: path }) => path === system)?.['symlinks']);
  const stable = links.find((link) => link.startsWith('/dev/disk/by-id/')) ?? system;
  const isNamed = configured?.startsWith('/dev/disk/') === true || configured === system;
  return {
    installDisk: isNamed ? configured : stable,
    dataDisks: isSatellite && dataDisks.length > 0 ? dataDisks : undefined,
    platform: platform === 'metal' ? undefined : platform,
  };
}

import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { TalosCli } from '@prox-ops/operations/clients/talos';
import { readDetails } from '@prox-ops/operations/clients/proxmox/details';
import { readInventory } from '@prox-ops/operations/clients/proxmox/inventory';
import { parse } from 'yaml';
import type { PlannedResource } from '../../../driver/engine/pulumi/enginePlan';
import type { Entry } from '../engine/model';
import { VM_TYPE } from '../engine/program';
import { WholeStack } from '../engine/wholeStack';
import { portsOf, type Site } from '../ports';
import type { Process } from '../process';
import { product, ROOT } from '../product';
import { importedVm, previewedVm } from '../proxmox/vmPlugin';
import { replace } from '../proxmox/wiring';
import { sessionOf } from '../world/clients';
import { renderedWithPatches } from './configuration';
import { GATEWAY, NAME_SERVER } from './shapes';

const { composeStackFile } = product('build/driver/features/adopt/compose');
const { describeMachines } = product('build/driver/features/adopt/describe');
const { Findings } = product('build/driver/features/adopt/findings');
const { readLiveNodes } = product('build/driver/features/adopt/liveCluster');
const { pairNodes } = product('build/driver/features/adopt/pairing');
const { stackDocument } = product('build/driver/features/adopt/stackDocument');
const { asDescribed } = product('build/driver/engine/vms/describedVm');
const { writtenEntry } = product('build/driver/engine/state/stateEntries');
const { SCHEMATIC_TYPE } = product('build/driver/engine/state/state');

/** The owner copies these sections from stack.yaml. They have the timeouts of the simulation, and change no node. */
const COPIED = ['rollout', 'linstor'];

/**
 * `prox-ops adopt`: the product reads the cluster, writes the stack file and describes the VMs. Only its trial, which needs
 * Pulumi, is replaced. @throws Error if it refuses the cluster.
 */
export async function adopt(site: Site, process: Process): Promise<void> {
  const before = (parse(site.file.text) as { config: Record<string, object> }).config;
  const copied = Object.fromEntries(COPIED.map((key) => [key, before[`prox-ops:${key}`]]));
  const { b } = site.file.read().config.releases;
  const sections = await sectionsOf(site, process);
  // A large cluster has an earlier release, to which an edit can move a node.
  const releases = {
    ...(sections['releases'] as object),
    ...(b && { b: { talos: b.talos, kubernetes: b.kubernetes } }),
  };
  site.file.text = stackDocument({ ...sections, releases, ...copied });
  site.backend.entries = await entriesOf(site, process);
}

async function sectionsOf(site: Site, process: Process): Promise<Record<string, unknown>> {
  const { world } = site;
  const [session, findings] = [sessionOf(world, process), new Findings()];
  const nodes = await readLiveNodes(session.kubernetes, withNetwork(site, process));
  const client = world.proxmox!.clientOf(process);
  const details = await readDetails(client, await readInventory(client));
  const pairs = pairNodes(nodes, details, findings);
  const workers = nodes.flatMap(({ name, role }) => (role === 'worker' ? name : []));
  const linstor = { namespace: 'piraeus-datastore', pools: ['lvm-thick'], nodes: workers, placeCount: 2 };
  const { endpoint, hosts: listed } = site.file.read().config.proxmox;
  // In the order of a built cluster, so that an edit draws the same host.
  const hosts = listed.flatMap(({ name }) => details.hosts.filter((host) => host.name === name));
  const { raw } = composeStackFile(
    pairs,
    { ...details, hosts },
    { endpoint, imageFactory: undefined, linstor },
    findings,
  );
  if (findings.problems.length > 0) throw new Error(`adopt refuses the cluster: ${findings.problems.join(' ')}`);
  // `adopt` has no stack yet, and so no ports.
  const undo = replace(createRequire(__filename)(join(ROOT, 'build/driver/stack/renderMachine')) as object, {
    renderMachine: (...[config, node]: Parameters<typeof renderedWithPatches>) =>
      Promise.resolve(renderedWithPatches(config, node)),
  });
  return (await describeMachines(raw, pairs, '').finally(undo)).raw;
}

/** Only `adopt` asks a machine for these. */
function withNetwork(site: Site, process: Process): TalosCli {
  const talos = portsOf(site, process).talos('');
  const network = (address: string): Record<string, object[]> => ({
    routes: [{ table: 'main', gateway: GATEWAY }],
    resolvers: [{ dnsServers: [NAME_SERVER] }],
    addressspecs: [
      {
        address: `${address}/24`,
        layer: site.world.machines.at(address)?.platform === 'metal' ? 'operator' : 'platform',
      },
    ],
  });
  return Object.assign({}, talos, {
    specs: async (address: string, kind: string) => network(address)[kind] ?? talos.specs(address, kind),
    linkAddresses: (address: string) => Promise.resolve([{ address: `${address}/24` }]),
  });
}

/** As driver/features/adopt/trial.ts. The first update creates what is missing here, like the templates and the guards. */
async function entriesOf(site: Site, process: Process): Promise<Entry[]> {
  const hosts = site.world.proxmox!;
  const entries = new WholeStack(site, process, {}, undefined, {}).built().map(async (entry): Promise<Entry[]> => {
    const { urn, type, inputs } = entry;
    if (type === VM_TYPE) {
      if (inputs['template']) return [];
      const created = { inputs, outputs: await previewedVm(hosts, process, inputs) };
      return [asDescribed({ ...entry, ...(await importedVm(hosts, process, inputs)), custom: true }, created) as Entry];
    }
    if (type === SCHEMATIC_TYPE || type.startsWith('prox-ops:') || type.startsWith('talos:machine/')) return [entry];
    const planned = { urn, type, name: urn.split('::').at(-1), inputDiff: { adds: inputs } } as PlannedResource;
    const { id = '', outputs } = writtenEntry(planned, '') ?? {};
    return outputs ? [{ ...entry, id, outputs }] : [];
  });
  const all = (await Promise.all(entries)).flat();
  const isKnown = (urn: string): boolean => all.some((entry) => entry.urn === urn);
  return all.map((entry) => ({ ...entry, dependencies: (entry.dependencies ?? []).filter(isKnown) }));
}

import { isDeepStrictEqual } from 'node:util';
import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { optionParts, tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { type GuestConfig, readConfig, readVolumes } from '@prox-ops/operations/clients/proxmox/reads';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { readDescription } from '../../../config/plan';
import { type VmOfState, checkVmsOfState } from '../destroy/machines';
import { plain, type StateEntry } from '../../engine/state/deployment';
import type { ChangedNode, FoundTemplate } from '../../engine/repairs/restored';
import { followMovedVms } from '../../engine/repairs/movedVms';
import { nodeOfResource } from '../../run/urn';
import { ownerByTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { ownerIn } from '../../engine/state/owner';
import { newVm } from '@prox-ops/operations/runtime/findings/destructive';

/** How Proxmox differs from a state that may be months old. */
export interface RestoreSurvey {
  /** The VMs of the state's nodes. */
  nodes: (VmOfState & { node: string })[];
  changed: ChangedNode[];
  /** Names of VMs with this cluster's tags that the state does not have. */
  added: string[];
  /** All templates of prox-ops. */
  templates: FoundTemplate[];
  /** URNs of templates and images that no longer exist. */
  missing: string[];
}

type Api = Pick<ProxmoxClient, 'site' | 'list' | 'vm' | 'get' | 'writer'>;

/** Changes nothing in Proxmox. Gives the resources of a migrated VM its new host. @throws ProxmoxError without an answer. */
export async function surveyProxmox(proxmox: Api, cluster: string, resources: StateEntry[]): Promise<RestoreSurvey> {
  const [site, rows] = await Promise.all([proxmox.site(), proxmox.list()]);
  await followMovedVms(resources, { proxmox, vms: rows }, () => undefined);
  const owner = ownerIn({ resources: () => resources });
  const survey: RestoreSurvey = { nodes: [], changed: [], added: [], templates: [], missing: [] };
  for (const machine of await checkVmsOfState(resources, { api: proxmox.writer, owner }, site)) {
    const entry = resources.find(({ urn }) => urn === machine.urn);
    const node = nodeOfResource(machine.urn, entry?.parent);
    if (machine.template && machine.found === 'gone') survey.missing.push(machine.urn);
    if (node === undefined) continue;
    survey.nodes.push({ ...machine, node });
    if (machine.found === 'ours')
      survey.changed.push(...changeOf(node, entry?.inputs, await readConfig(proxmox, machine)));
  }
  for (const { vmid: vmId, node: host, name = '', template, tags, status } of rows) {
    const has = (tag: string): boolean => tagsIn(tags).includes(tag);
    if (!has('prox-ops') || ownerByTag(tagsIn(tags), owner, vmId) === 'other cluster') continue;
    // A node may have got another id since. A backup that was restored with another id is off.
    const isKnown = survey.nodes.some((vm) => vm.name === name && (vm.found !== 'gone' || status !== 'running'));
    if (template === 1) {
      const { description = '' } = await readConfig(proxmox, { host, vmId });
      survey.templates.push({ vmId, host, name, description: description.trimEnd() });
    } else if (has(cluster) && (has('controlplane') || has('worker')) && !isKnown) survey.added.push(name);
  }
  const online = site.hosts.filter((host) => host.online).map(({ name }) => name);
  survey.missing.push(...(await missingImages(proxmox, resources, online)));
  return survey;
}

function changeOf(node: string, inputs: unknown, config: GuestConfig): ChangedNode[] {
  const description = config.description?.trimEnd() ?? '';
  const described = machineInDescription(description);
  if (!described) return [];
  const size = String(config.memory);
  const hardware = {
    cores: Number(config.cores ?? 1),
    sockets: Number(config.sockets ?? 1),
    memory: Number(optionParts(size)['current'] ?? size),
  };
  const was = plain(inputs) as {
    description?: string;
    cpu?: { cores?: number; sockets?: number };
    memory?: { dedicated?: number };
  };
  const before = machineInDescription(was.description ?? '');
  const differs = {
    extensions: before !== undefined && before.release.schematic !== described.release.schematic,
    patches: before !== undefined && before.boot !== described.boot,
    cores: was.cpu?.cores !== hardware.cores || (was.cpu.sockets ?? 1) !== hardware.sockets,
    memory: was.memory?.dedicated !== hardware.memory,
  };
  const settings = Object.entries(differs).flatMap(([setting, is]) => (is ? [setting] : []));
  // Notes that a person has added must not reach the state: another description replaces the VM.
  const isSame = isDeepStrictEqual(before, described);
  if (isSame && settings.length === 0) return [];
  const kept = isSame ? was.description : undefined;
  return [{ node, description: kept ?? description, release: described.release, hardware, settings }];
}

/** @param when completes "has changed". */
export function changeText({ node, release, hardware, settings }: ChangedNode, when: string): string {
  const text = `${node} has changed ${when}: Talos ${release.talos}, Kubernetes ${release.kubernetes}`;
  if (settings.length === 0) return `${text}.`;
  const values: Record<string, string> = {
    cores: `cores: ${hardware.cores}, sockets: ${hardware.sockets}`,
    memory: `memory: ${hardware.memory}`,
  };
  const others = settings.map((setting) => values[setting] ?? `other ${setting}`);
  return `${text}, ${others.join(', ')}. Check that the stack file has these, or a rollout undoes them.`;
}

/** Undefined for a VM that prox-ops has not created. */
function machineInDescription(description: string): { release: ChangedNode['release']; boot: string } | undefined {
  const { talos, kubernetes, schematic = '', boot = '' } = readDescription(description);
  if (talos === undefined || kubernetes === undefined) return undefined;
  return { release: { talos, kubernetes, schematic }, boot };
}

async function missingImages(proxmox: Api, resources: StateEntry[], hosts: string[]): Promise<string[]> {
  const found = resources.map(async ({ urn, type, inputs = {} }) => {
    const { nodeName = '', datastoreId = '', fileName, contentType } = inputs as Record<string, string | undefined>;
    if (!type.startsWith('proxmoxve:download') || contentType !== 'import' || !hosts.includes(nodeName)) return [];
    const files = await readVolumes(proxmox, nodeName, datastoreId, 'import');
    return files.some(({ volid }) => volid === `${datastoreId}:import/${fileName}`) ? [] : [urn];
  });
  return (await Promise.all(found)).flat();
}

/** What the user must decide before the next rollout. */
export function openPoints({ nodes, added }: RestoreSurvey): string[] {
  const file = 'adopt.talosconfig';
  const adopting = [`talosconfig ${file} --overwrite`, `adopt --overwrite --talosconfig ${file}`].map((one) =>
    proxOps(one),
  );
  const newer = `Restore a newer archive in an empty folder, or read the cluster again: ${adopting.join(' && ')} && rm ${file}`;
  const ofNodes = nodes.flatMap(({ node, vmId, found, evidence }) => {
    if (found === 'ours' || (found === 'gone' && added.includes(node))) return [];
    if (found === 'unknown')
      return [`${node} could not be compared, because ${evidence}. When it answers, run this command again.`];
    if (found !== 'gone') return [`${node}: VM ${vmId}: ${evidence}. ${newer}`];
    return [
      `${node}: VM ${vmId} does not exist. If you removed the node, remove it from the stack file. ${newVm('If not', [{ node, is: 'vm gone' }]).text}`,
    ];
  });
  return added.length === 0
    ? ofNodes
    : [...ofNodes, `This state does not know ${named(added, Infinity)}, added after it was saved. ${newer}`];
}

import { allowsContent, isHostOnline, type ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { readConfig } from '@prox-ops/operations/clients/proxmox/reads';
import { readStorageEntries, type StorageEntry, storageOfVolume } from '@prox-ops/operations/clients/proxmox/volumes';
import { type Api, ATTACHED, fileIn } from '@prox-ops/operations/dataDisk/holder';
import { ignoreProxmoxError } from '@prox-ops/operations/preflight/rules/storage/dataDisks';
import { hostProblems, OTHER_TEMPLATE_IDS } from '@prox-ops/operations/preflight/rules/proxmox/proxmox';
import { lacksDisk, templateRemoval } from '@prox-ops/operations/preflight/rules/proxmox/template';
import type { WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { optionFamily } from '@prox-ops/operations/vmOptions/optionTable';
import { type StackState, VM_TYPE } from '../../engine/state/state';
import type { ActionId } from './actions';
import { changeBy, type ManualChange } from './manualChange';
import type { Sides } from './sides';
import { command, onHost, person } from '@prox-ops/operations/runtime/findings/ways';
import { sentence } from '@prox-ops/operations/runtime/words';
import { looksLikeOurs } from '@prox-ops/operations/deletion/identity';
import { ownerByTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { hasOwnershipTag, ownerIn } from '../../engine/state/owner';
import { settingOwnershipTag } from './tags';

type Template = { vmId: number; name: string; host: string };

/**
 * What was done to the templates, storages, bridges and mappings that the nodes use. The preflight of a plan asks the same
 * for the next VMs. If Proxmox does not answer, the nodes count as not compared already.
 */
export async function manualHostPartChanges(
  { writer: api }: { writer: Api },
  state: Pick<StackState, 'resources'>,
  site: ProxmoxSite,
  all: Sides[],
): Promise<ManualChange[]> {
  const storages = await readStorageEntries(api).catch(ignoreProxmoxError);
  if (!storages) return [];
  const nodes = all.filter(({ isOut, recorded }) => !isOut && !recorded.node.metal);
  const templates = state.resources().filter(({ type, inputs }) => type === VM_TYPE && inputs['template'] === true);
  const owner = ownerIn(state);
  const ofTemplates = templates.map(async ({ inputs }) => {
    const template = { vmId: Number(inputs['vmId']), name: String(inputs['name']), host: String(inputs['nodeName']) };
    const user = nodes.find(({ wanted }) => wanted.templateVmId === template.vmId && wanted.host === template.host);
    const changes = (user && (await ofTemplate(api, site, user.wanted.name, template).catch(ignoreProxmoxError))) ?? [];
    // The template of the previous release has no user, but a later upgrade deletes it.
    const node = (user ?? nodes[0])?.wanted.name;
    if (changes.length > 0 || node === undefined || owner === undefined || !hasOwnershipTag({ inputs })) return changes;
    return (await unrecognized(api, site, node, template, owner).catch(ignoreProxmoxError)) ?? [];
  });
  return [
    ...nodes.flatMap((sides) => [...ofStorages(sides, storages), ...ofDevices(sides, site)]),
    ...(await Promise.all(ofTemplates)).flat(),
  ];
}

function ofStorages(
  { wanted: { name: node }, live: { row, config = {} } }: Sides,
  entries: StorageEntry[],
): ManualChange[] {
  if (!row) return [];
  const volumes = Object.keys(config).flatMap((key) => (ATTACHED.test(key) ? (fileIn(config[key]) ?? []) : []));
  const used = new Set(volumes.filter((volume) => /[:/]vm-\d+-/.test(volume)).map(storageOfVolume));
  return [...used].flatMap((storage) => {
    const change = (action: ActionId, what: string, undo: WayOut): ManualChange => {
      const message = `The VM of ${node} cannot start again, because its storage ${storage} ${what}.`;
      return changeBy(action, { node, of: 'site', setting: `storage ${storage}` }, message, { undo });
    };
    const undone = (what: string, ...words: string[]): ManualChange =>
      change('storage-disable', what, onHost('undo that', row.node, ['pvesm', 'set', storage, ...words]));
    const entry = entries.find((one) => one.storage === storage);
    const add = 'Add it again with the same name (Datacenter, Storage). Its disks were not deleted.';
    if (!entry) return change('storage-remove', 'was removed, or the API token may not see it', { text: add });
    const { disable, content = 'images', nodes = row.node } = entry;
    if (disable === 1) return undone('is disabled', '--disable', '0');
    if (!nodes.split(',').includes(row.node))
      return undone(`is not allowed on ${row.node}`, '--nodes', `${nodes},${row.node}`);
    const others = content.split(',').filter((one) => !['', 'none'].includes(one));
    return allowsContent(others, 'images')
      ? []
      : undone('takes no disk images', '--content', [...others, 'images'].join());
  });
}

const OF_DEVICES: Record<string, ActionId> = { 'bridge-missing': 'bridge-remove', 'mapping-missing': 'mapping-remove' };

function ofDevices({ wanted: { name: node }, live: { row, options = {} } }: Sides, site: ProxmoxSite): ManualChange[] {
  if (!row) return [];
  const named = (kind: string, part: string): string[] =>
    Object.entries(options).flatMap(([option, parts]) => (optionFamily(option) === kind ? (parts[part] ?? []) : []));
  const problems = hostProblems(site, {
    name: node,
    host: row.node,
    hardware: { cores: 0, disks: [], bridges: named('netN', 'bridge') },
    pci: named('hostpciN', 'mapping'),
    usb: named('usbN', 'mapping'),
    directories: named('virtiofsN', 'dirid'),
  });
  return problems.flatMap((finding) => {
    const { code = '', object: setting, next: undo } = finding;
    const message = `The VM of ${node} cannot start again, because ${row.node} lacks the ${setting.replace(/ on \S+$/, '')}.`;
    const action = OF_DEVICES[code];
    return action && undo ? changeBy(action, { node, of: 'site', setting }, message, { undo }) : [];
  });
}

/**
 * A template that has lost its name or its ownership tag, and so cannot be deleted.
 * No machine can prove that a template is ours, and another stack gives its templates the same names. So a person decides about its tag.
 */
async function unrecognized(
  api: Api,
  site: ProxmoxSite,
  node: string,
  { vmId, name, host }: Template,
  owner: string,
): Promise<ManualChange[]> {
  const isListed = site.guests.some((guest) => guest.vmid === vmId && guest.host === host);
  if (!isListed || !isHostOnline(site, host)) return [];
  const config = await readConfig(api, { vmId, host });
  const byTag = ownerByTag(tagsIn(config.tags), owner, vmId);
  if (byTag === 'ours' && config.name !== name && looksLikeOurs({ kind: 'template', vmId }, config)) {
    const renamed = `The template ${vmId} (${name}) was renamed to ${config.name}, so the upgrade that replaces it will be blocked.`;
    const undo = onHost('give it its name back', host, ['qm', 'set', vmId, '--name', name]);
    return [changeBy('template-rename', { node, of: 'site', setting: `template ${vmId}` }, renamed, { undo })];
  }
  const isUntagged = ['none', 'copy'].includes(byTag);
  if (!isUntagged || !looksLikeOurs({ kind: 'template', vmId, name }, config)) return [];
  const message = `The template ${vmId} (${name}) has lost its ownership tag, so the upgrade that replaces it will be blocked.`;
  const { text } = settingOwnershipTag('give it that tag back', host, vmId, config.tags, owner);
  const undo = person(`Make sure that no other stack has made this template.\n${text}`);
  return [changeBy('options', { node, of: 'site', setting: `template ${vmId}` }, message, { undo })];
}

async function ofTemplate(api: Api, site: ProxmoxSite, node: string, template: Template): Promise<ManualChange[]> {
  const { vmId, name, host } = template;
  const about = { node, of: 'site', setting: `template ${vmId}` } as const;
  const change = (action: ActionId, what: string, undo: WayOut): ManualChange[] => {
    const message = `The nodes on ${host} cannot get a new VM, because their template ${vmId} (${name}) ${what}.`;
    return [changeBy(action, about, message, { undo })];
  };
  const guest = site.guests.find(({ vmid }) => vmid === vmId);
  if (!isHostOnline(site, host) || !isHostOnline(site, guest?.host ?? host)) return [];
  const create = command('create it again', 'roll');
  if (!guest) return change('template-delete', 'was deleted', create);
  if (!looksLikeOurs({ kind: 'template', vmId, name }, guest)) {
    const config = await readConfig(api, { ...guest, vmId });
    if (looksLikeOurs({ kind: 'template', vmId, name, isHalfMade: true }, config))
      return change('template-delete', 'is incomplete', create);
    const isOurs = guest.template && tagsIn(config.tags).includes('prox-ops');
    if (!isOurs)
      return change('template-delete', 'was deleted, and another guest has its id', {
        text: sentence(OTHER_TEMPLATE_IDS),
      });
    const rename = onHost('give it its name back', guest.host, ['qm', 'set', vmId, '--name', name]);
    return change('template-rename', `was renamed to ${guest.name}`, rename);
  }
  if (guest.host !== host) {
    const back = onHost('migrate it back', guest.host, ['qm', 'migrate', vmId, host]);
    return change('template-migrate', `was migrated to ${guest.host}`, back);
  }
  if (await lacksDisk(api, template)) return change('template-disk', 'has lost its disk', templateRemoval(template));
  const unused = Object.keys(await readConfig(api, template)).filter((key) => /^unused\d+$/.test(key));
  return unused.map((key) => {
    const message = `The template ${vmId} (${name}) cannot be replaced or deleted, because its disk ${key} may hold data.`;
    const undo = person('Give that disk to another VM (Disk Action, Reassign Owner).');
    return changeBy('template-unused-disk', about, message, { undo });
  });
}

import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { optionParts } from '@prox-ops/operations/clients/proxmox/options';
import { ask, type Evidence } from './evidence';
import type { Leftover, Survey } from './leftover';

interface Mapping {
  id: string;
  /** One entry for each device, like `id=10de:2231,node=thor,path=0000:01:00.0`. */
  map?: string[];
  checks?: { severity: string; message: string }[];
}

const PATH = '/cluster/mapping/pci';

/**
 * PCI mappings that are broken or unused, and devices of guests whose mapping is missing. People create mappings, so none
 * is ever deleted. @param planned mappings in the stack file.
 */
export async function stalePci(
  proxmox: Pick<ProxmoxClient, 'get'>,
  found: Evidence,
  planned: string[],
): Promise<Survey> {
  const survey: Survey = { leftovers: [], unknown: [] };
  const mappings = (await ask(survey, 'PCI mappings', () => proxmox.get<Mapping[]>(PATH))) ?? [];
  // A token without Mapping.Audit sees none, although they may exist.
  if (mappings.length === 0) return survey;
  const problems = await problemsOf(proxmox, mappings, survey);
  const used = new Set([...planned, ...found.machines.flatMap(({ pci = {} }) => Object.values(pci))]);
  for (const mapping of mappings) {
    const { id } = mapping;
    const problem = problems.get(id)?.join('; ');
    // A guest that could not be read may use it.
    if (problem === undefined && (used.has(id) || found.unknown.length > 0)) continue;
    survey.leftovers.push({
      kind: 'PCI mapping',
      name: id,
      where: hostsOf(mapping).join(', '),
      verdict: 'stale',
      evidence: problem ?? 'no guest uses it, and it is not in the stack file',
      remedy: `check it in Datacenter, Resource Mappings. If you do not need it: pvesh delete ${PATH}/${id}`,
    });
  }
  survey.leftovers.push(...withoutMapping(found, mappings));
  return survey;
}

/** Only the host of a device can check it. @returns the errors, by mapping. */
async function problemsOf(
  proxmox: Pick<ProxmoxClient, 'get'>,
  mappings: Mapping[],
  survey: Survey,
): Promise<Map<string, string[]>> {
  const problems = new Map<string, string[]>();
  for (const host of new Set(mappings.flatMap(hostsOf))) {
    const rows = await ask(survey, `PCI mappings on ${host}`, () =>
      proxmox.get<Mapping[]>(`${PATH}?check-node=${host}`),
    );
    for (const { id, checks = [] } of rows ?? [])
      for (const { message } of checks.filter(({ severity }) => severity === 'error'))
        problems.set(id, [...(problems.get(id) ?? []), `${host}: ${message.trim()}`]);
  }
  return problems;
}

function hostsOf({ map = [] }: Mapping): string[] {
  return map.flatMap((device) => optionParts(device)['node'] ?? []);
}

function withoutMapping({ machines }: Evidence, mappings: Mapping[]): Leftover[] {
  return machines.flatMap(({ vmId, name, host, pci = {} }) =>
    Object.entries(pci)
      .filter(([, mapping]) => !mappings.some(({ id }) => id === mapping))
      .map(([slot, mapping]): Leftover => ({
        kind: 'PCI device',
        name: `${slot} of ${vmId} ${name}`,
        where: host,
        verdict: 'stale',
        evidence: `its mapping ${mapping} does not exist, or the token may not see it`,
        remedy: `the guest cannot start without it. Recreate the mapping, or: qm set ${vmId} --delete ${slot}`,
      })),
  );
}

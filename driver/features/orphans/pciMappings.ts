import { type DeviceMapping, type Reader, readMappings } from '@prox-ops/operations/clients/proxmox/reads';
import { askSource, type Evidence } from './evidence';
import type { Leftover, LeftoverSurvey } from './leftover';

/**
 * PCI mappings that are broken or unused, and devices of guests whose mapping is missing. People create mappings, so none
 * is ever deleted. @param planned mappings in the stack file.
 */
export async function stalePci(proxmox: Reader, found: Evidence, planned: string[]): Promise<LeftoverSurvey> {
  const survey: LeftoverSurvey = { leftovers: [], unknown: [] };
  const mappings = (await askSource(survey, 'PCI mappings', () => readMappings(proxmox, 'pci'))) ?? [];
  // A token without Mapping.Audit sees none, although they may exist.
  if (mappings.length === 0) return survey;
  const problems = new Map<string, string[]>();
  // Only the host of a device can check it.
  for (const host of new Set(mappings.flatMap(({ hosts }) => hosts))) {
    const rows = await askSource(survey, `PCI mappings on ${host}`, () => readMappings(proxmox, 'pci', host));
    for (const { id, errors } of rows ?? [])
      for (const error of errors) problems.set(id, [...(problems.get(id) ?? []), `${host}: ${error}`]);
  }
  const used = new Set([...planned, ...found.machines.flatMap(({ pci = {} }) => Object.values(pci))]);
  for (const { id, hosts } of mappings) {
    const problem = problems.get(id)?.join('; ');
    // A guest that could not be read may use it.
    if (problem === undefined && (used.has(id) || found.unknown.length > 0)) continue;
    survey.leftovers.push({
      kind: 'PCI mapping',
      name: id,
      where: hosts.join(', '),
      verdict: 'stale',
      evidence: problem ?? 'no guest uses it, and it is not in the stack file',
      remedy: `check it in Datacenter, Resource Mappings. If you do not need it: pvesh delete /cluster/mapping/pci/${id}`,
    });
  }
  survey.leftovers.push(...withoutMapping(found, mappings));
  return survey;
}

function withoutMapping({ machines }: Evidence, mappings: DeviceMapping[]): Leftover[] {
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

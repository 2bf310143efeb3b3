import { REGION, ZONE } from '@prox-ops/operations/clients/topology';
import { variablesOf } from '../../../config/machines/variables';
import { mapping, type Mapping } from '../../../config/reading/values';
import { asText } from './liveCluster';
import { inSharedSpelling } from './nodeValues';
import { withoutEmptyValues } from './properties';
import { isIn } from './sharing';

type Node = [name: string, keys: Mapping];
type Label = [key: string, value: unknown];

/** Writes the labels that follow from a node's name, host or address in a way that a new node can share. */
export function withDerivedLabels(nodes: Node[]): { region: string | undefined; nodes: Node[] } {
  const region = regionOf(nodes.flatMap(([, node]) => (node['metal'] ? [] : [node])));
  const own = nodes.map(([name, { labels, metal, host, address }]) => ({
    settings: Object.entries(mapping(labels)).filter(([key]) => !region || metal || (key !== REGION && key !== ZONE)),
    values: variablesOf({}, { name, host: asText(host) ?? '', address: String(address), nics: [] }),
  }));
  const labels = inSharedSpelling<Label>(own, {
    write: ([key, value], withVariables) => [key, withVariables(value)],
    describesNode: () => true,
  });
  // No key can give a label to only the VMs of a role. Without a key, it becomes a patch of their variant.
  const ofWorkers = (isMetal: boolean): Label[][] =>
    labels.filter((_, index) => nodes[index]?.[1]['role'] === 'worker' && isMetal === 'metal' in nodes[index][1]);
  const allHave = (label: Label, isMetal: boolean): boolean => ofWorkers(isMetal).every((own) => isIn(own, label));
  const isPatched = (label: Label, { variant }: Mapping): boolean =>
    variant === 'vm-worker' && allHave(label, false) && !allHave(label, true);
  const labelled = ([name, node]: Node, index: number): Node => [
    name,
    withoutEmptyValues({
      ...node,
      labels: Object.fromEntries(labels[index]?.filter((label) => !isPatched(label, node)) ?? []),
    }),
  ];
  return { region, nodes: nodes.map(labelled) };
}

/** The value of `proxmox.region`, if all VMs have the labels that this key gives them. */
function regionOf(vms: Mapping[]): string | undefined {
  const region = asText(mapping(vms[0]?.['labels'])[REGION]);
  const fits = ({ labels, host }: Mapping): boolean =>
    mapping(labels)[REGION] === region && mapping(labels)[ZONE] === host;
  return vms.every(fits) ? region : undefined;
}

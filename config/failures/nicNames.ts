import { readEntry } from '../addOns/bootstrap';
import { lacksNic, plannedNics } from '../patches/kernelArguments';
import { withoutDecrypted } from '../reading/sops';
import { textsIn, valueAt, type Mapping } from '../reading/values';
import type { StackConfig } from '../schema';
import { NAME_BY_SLOT, presentNics } from '@prox-ops/operations/vmOptions/nicNames';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

/** The values of Cilium's chart that name NICs. */
const CILIUM_KEYS = [
  'devices',
  'nodePort.directRoutingDevice',
  'egressMasqueradeInterfaces',
  'encryption.ipsec.interface',
  'l2podAnnouncements.interface',
];

/** A place that needs one of these NICs. */
interface NicChoice {
  at: PropertyKey[];
  /** For a sentence. */
  where: string;
  names: string[];
}

/**
 * Names of NICs in Cilium's values and in `bootstrap` that a VM does not have.
 * @param isBuilt only a first build reads `bootstrap`. @returns the rule, after reading the files once.
 */
export function nicsOfAddOnsRule(
  config: StackConfig,
  directory: string,
  cilium: Mapping | undefined,
  isBuilt: boolean,
): (machine: PatchedMachine) => Problem[] {
  const choices = [...inCiliumValues(cilium, ['cilium', 'values']), ...(isBuilt ? [] : inBootstrap(config, directory))];
  return ({ node }) =>
    choices
      .filter(({ names }) => names.length > 0 && names.every((name) => lacksNic(config, node, name)))
      .map(({ at, where, names }) => {
        const found = withoutDecrypted(names.join(', '));
        const [fact, remedy] = presentNics(
          names[0] ?? '',
          plannedNics(config, node),
          `talos.kernelArgs.${node.variant}`,
        );
        return new Problem(
          at,
          'the name of a NIC that a new VM has',
          found,
          (nodes) => `${where} finds no NIC on ${nodes}, because it names ${found}, but ${fact}.`,
          { remedy: `${remedy}, or correct the name.` },
        );
      });
}

function inBootstrap({ bootstrap = [] }: StackConfig, directory: string): NicChoice[] {
  return bootstrap.flatMap((entry, index) => {
    const { values, objects } = readEntry(entry, index, directory);
    const at = ['bootstrap', index];
    if (entry.chart?.includes('cilium') === true) return inCiliumValues(values, at);
    const names = [...(NAME_BY_SLOT.exec(JSON.stringify([values, objects])) ?? [])];
    return { at, where: entry.manifest ?? entry.values ?? '', names };
  });
}

/** An entry that begins with ! leaves NICs out. */
function inCiliumValues(values: Mapping | undefined, at: PropertyKey[]): NicChoice[] {
  return CILIUM_KEYS.map((key) => {
    const entries = textsIn([valueAt(values, key.split('.'))].flat()).flatMap((text) => text.split(/[\s,]+/));
    return { at, where: `Cilium's ${key}`, names: entries.filter((name) => name !== '' && !name.startsWith('!')) };
  });
}

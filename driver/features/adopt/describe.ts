import type { OptionDifference } from '@prox-ops/operations/vmOptions/vmDifferences';
import { mapping, withValueAt, type Mapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { validate } from '../../../config/validate';
import { differenceOf } from '../../plan/machines/configuration';
import { withPlaintexts } from '../../plan/machines/render';
import type { Plaintexts } from '../../engine/stackSecrets';
import type { MachineDifference } from '../../plan/rollPlan';
import { settingChanges } from '../../plan/machines/settings';
import { compareVm } from '../../plan/machines/vm';
import { nextDocuments, withPatches } from './composePatches';
import { withNicOrder } from './keepNicNames';
import { withVmArguments } from './keepVmArguments';
import { planned, type Pair } from './pairing';

export interface ClusterDescription {
  /** The sections of the stack file. */
  raw: Mapping;
  plaintexts: Plaintexts;
  /** As the program gets it. It has secrets. */
  config: StackConfig;
  /** What the first replacement of each node changes. */
  differences: (OptionDifference & MachineDifference)[];
}

/**
 * Completes a stack file with all it can say about the machines, and finds what still differs as `plan` does.
 * @param secrets text of the secrets.yaml. @param check throws for a stack file that is not valid.
 */
export async function describeMachines(
  composed: Mapping,
  pairs: Pair[],
  secrets: string,
  check: (raw: Mapping) => unknown = validate,
): Promise<ClusterDescription> {
  check(composed);
  const vms = pairs.filter(({ metal }) => !metal);
  const withVms = withVmArguments(withNicOrder(withVmNames(composed, vms), vms), vms);
  const { raw, plaintexts } = await withPatches(withVms, pairs, secrets);
  check(raw);
  const config = withPlaintexts(validate(raw), plaintexts);
  const differences: ClusterDescription['differences'] = [];
  for (const [pair, plan] of planned(config, pairs)) {
    const node = plan.name;
    for (const one of pair.metal ? [] : compareVm(config, plan, pair.options)) {
      // The pair already has the mapping of a PCI address, so the device would seem to be lost.
      const mapped = one.part === 'host' ? pair.options[one.option]?.['mapping'] : undefined;
      differences.push({ ...one, ...(mapped !== undefined && { next: `the mapping ${mapped}` }), node, of: 'vm' });
    }
    for (const change of settingChanges(pair.node.documents, await nextDocuments(config, pair.node, secrets)))
      differences.push({ ...differenceOf(node, change, [...plaintexts.values()]), node, of: 'configuration' });
  }
  return { raw, plaintexts, config, differences };
}

function withVmNames(raw: Mapping, vms: Pair[]): Mapping {
  const others = vms.filter(({ node, vm }) => vm.name !== node.name);
  return others.reduce((all, { node, vm }) => mapping(withValueAt(all, ['nodes', node.name, 'vmName'], vm.name)), raw);
}

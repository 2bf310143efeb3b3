import type { PlannerChange } from '../../config/planner/change';
import { methodOf, type Difference, type SizeChange } from '../../config/planner/differences';
import { reasonOf } from '../../config/planner/reasons';
import { topProperty } from '../../config/planner/vmProperties';
import {
  effectsOf,
  isVmGone,
  partOf,
  losesBegunVm,
  changesMembers,
} from '@prox-ops/operations/runtime/contract/nodeChange';

const PARTS = { 'control plane': 'API server, controller manager, scheduler', kubelet: 'kubelet' };

/** Why a node changes, as `plan --json` and the event log have it. */
export function whyOf(node: PlannerChange, wordsFor: (one: Difference) => string | string[] = reasonOf): string[] {
  const { action, differences, choice = [] } = node;
  const part = partOf(node);
  if (losesBegunVm(node)) return ['has not joined yet', 'its half-built VM is replaced'];
  if (changesMembers(node)) return [action === 'add' ? 'has not joined yet' : 'not in the stack file'];
  const shown = differences.filter((one) => effectsOf(node).vm === 'kept' || (action !== 'finish' && isAboutVm(one)));
  const why = [...new Set(shown.flatMap(wordsFor))].map((text) => (part ? `${text}: ${PARTS[part]}` : text));
  if (isVmGone(node) && effectsOf(node).vm !== 'kept')
    return [node.vm.loss === 'system disk' ? 'its VM has lost its system disk' : 'its VM no longer exists', ...why];
  const none =
    effectsOf(node).vm === 'kept'
      ? 'it already has what was edited, so nothing restarts'
      : 'continues an interrupted replacement';
  return [why.length > 0 ? why : none, choice].flat();
}

/** A new VM gets all settings anyway, and its properties show another address or size. */
function isAboutVm(one: Difference): boolean {
  return one.kind === 'setting' ? methodOf(one) === 'replace' : !['address', 'larger disk', 'begun'].includes(one.kind);
}

/** By the argument of the Proxmox provider, or by the kind of difference. */
const FOR_PEOPLE: Record<string, string> = {
  clone: 'another template',
  nodeName: 'another host',
  vmId: 'another VM id',
  cpu: 'CPU changed',
  hostpcis: 'PCI devices changed',
  usbs: 'USB devices changed',
  networkDevices: 'NICs changed',
  initialization: 'address, DNS or cloud-init disk changed',
  smbios: 'UUID or SMBIOS changed',
  schematic: 'other extensions or kernel arguments',
  'boot patch': 'a patch that needs a reboot',
};

/** The same for people. */
export function reasonsText(node: PlannerChange): string {
  return whyOf(node, wordsAbout(node.differences)).join('; ');
}

/** All that changes on a node, without the reasons for its method. */
export function changesOf({ action, differences }: PlannerChange): string[] {
  const wordsFor = wordsAbout(differences);
  const real = differences.filter(({ kind }) => !['begun', 'boot patch'].includes(kind));
  const all = real.flatMap((one) => (one.kind === 'setting' ? `${one.name} changed` : wordsFor(one)));
  return changesMembers({ action }) ? [] : [...new Set(all)];
}

/** Each release, schematic and host has its own template, so that is no further reason. */
function wordsAbout(differences: Difference[]): (one: Difference) => string | string[] {
  const keyOf = (one: Difference): string => (one.kind === 'vm' ? topProperty(one.path) : one.kind);
  const implied = differences.some(
    (one) => methodOf(one) === 'upgrade' || ['kubernetes', 'nodeName'].includes(keyOf(one)),
  );
  return (one) => {
    if (one.kind === 'vm' && one.sizes) return one.sizes.map(sizeText);
    return implied && keyOf(one) === 'clone' ? [] : (FOR_PEOPLE[keyOf(one)] ?? reasonOf(one));
  };
}

function sizeText({ of, from, to }: SizeChange): string {
  const unit = of === 'cores' || of === 'sockets' ? '' : ' GiB';
  return `${of} ${Number(from.toFixed(2))} to ${Number(to.toFixed(2))}${unit}`;
}

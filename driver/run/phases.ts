import { LIFECYCLE, lifecycleType } from '@prox-ops/operations/runtime/table';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { splitUrn } from './urn';

/** The phases of a replacement, in order. Workers have none for etcd. */
export const PHASES = [
  'preflight',
  'drain',
  'evacuate',
  'etcd leave',
  'last check',
  'delete VM',
  'create VM',
  'configure',
  'join',
  'etcd join',
  'restore',
  'uncordon',
  'health',
] as const;

/** Phases of an in-place change, instead of those that delete and create the VM. */
export const IN_PLACE_PHASES = ['pull', 'etcd quorum', 'change', 'roll back'] as const;

export const ALL_PHASES = [...PHASES, ...IN_PLACE_PHASES] as const;

export type Phase = (typeof ALL_PHASES)[number];

const LEAVE: Record<string, Phase> = {
  ...Object.fromEntries(LIFECYCLE.map(({ step, leaving }) => [lifecycleType(step), leaving])),
  'proxmoxve:index/vmLegacy:VmLegacy': 'delete VM',
};

const JOIN: Record<string, Phase> = {
  ...Object.fromEntries(LIFECYCLE.map(({ step, joining }) => [lifecycleType(step), joining])),
  'proxmoxve:index/vmLegacy:VmLegacy': 'create VM',
  'talos:machine/configurationApply:ConfigurationApply': 'configure',
};

/** Types of the resources that are deleted and created in these phases. */
export const STEP_TYPES = new Set([...Object.keys(LEAVE), ...Object.keys(JOIN)]);

export interface PhaseEvent {
  phase: Phase;
  state: 'started' | 'finished' | 'failed';
}

const DELETES = ['delete', 'delete-replaced'];
const CREATES = ['create', 'create-replacement', 'update'];

/** The phase that an engine event starts or ends. */
export function phaseOf(event: EngineEvent): PhaseEvent | undefined {
  const [step, state] = event.resourcePreEvent
    ? ([event.resourcePreEvent.metadata, 'started'] as const)
    : event.resOutputsEvent
      ? ([event.resOutputsEvent.metadata, 'finished'] as const)
      : event.resOpFailedEvent
        ? ([event.resOpFailedEvent.metadata, 'failed'] as const)
        : ([undefined, 'failed'] as const);
  if (!step) return undefined;
  const { type } = splitUrn(step.urn);
  const phase = DELETES.includes(step.op) ? LEAVE[type] : CREATES.includes(step.op) ? JOIN[type] : undefined;
  return phase && { phase, state };
}

/** Whether the VM still exists if this phase fails. Then the node can be restored. */
export function isReversible(phase: Phase): boolean {
  return ALL_PHASES.indexOf(phase) < ALL_PHASES.indexOf('delete VM');
}

import type { NextMachine } from '../../../operations/src/runtime/contract/contract';
import { RELEASE } from './world';

export const NICS = { macs: [], machineType: 'q35', variant: 'standard', arePredictable: false, patches: '[]' };

/** What the program describes in a direct `pulumi up`. By default, no rule objects to it. */
export function nextMachine(more: Partial<NextMachine> & Pick<NextMachine, 'configuration'>): NextMachine {
  const needs = { memory: 1024, bootNeeds: [], privileges: [], usesFirewall: false, failures: [] };
  return { release: RELEASE, nics: NICS, ...needs, ...more };
}

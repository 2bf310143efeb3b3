import {
  mergedContext,
  runContext,
  type RunContext,
  runEnvironment,
} from '@prox-ops/operations/runtime/contract/runContext';
import type { Stack } from '@pulumi/pulumi/automation';
import { FROM_STACK_FILE } from '../../config/automation/rolloutWorkflow';
import { SETTABLE, type SettingOverrides } from '../../config/run/overrides';
import { rollout } from '../../config/shapes/rollout';
import { CommandError } from '../run/exit';

/** A stack's name, its directory, and the environment of its engines. */
export interface StackPlace {
  name: string;
  workspace: Pick<Stack['workspace'], 'workDir' | 'envVars'>;
}

const SECTIONS = SETTABLE.join(', ');

/**
 * Parses the settings of `--set`, such as `linstor.settleTimeout=45m`. Keys and values are read and checked later,
 * like those of the stack file.
 * @throws CommandError if the form is wrong.
 */
export function settingsFrom(given: string[]): SettingOverrides {
  const settings: SettingOverrides = {};
  for (const text of given) {
    const [, section = '', key = '', value = ''] = /^([a-zA-Z]+)\.([a-zA-Z]+)=(.+)$/s.exec(text) ?? [];
    const known = SETTABLE.find((name) => name === section);
    if (known === undefined)
      throw new CommandError(`--set: expected SECTION.KEY=VALUE (sections: ${SECTIONS}), found ${text}`);
    if (value === FROM_STACK_FILE) continue;
    const before = settings[known]?.[key];
    const adds = typeof before === 'string' && known === 'rollout' && isList(key);
    settings[known] = { ...settings[known], [key]: adds ? `${before},${value}` : valueOf(value) };
  }
  return settings;
}

/** Overrides settings for this run: in all of its updates, and in what `stackConfig` returns. */
export function overrideSettings(stack: Pick<StackPlace, 'workspace'>, overrides: SettingOverrides): void {
  addToContext(stack, { instead: { overrides } });
}

/** The same for the release slots of single nodes. */
export function overrideSlots(stack: Pick<StackPlace, 'workspace'>, kept: Pick<RunContext, 'nodes' | 'instead'>): void {
  addToContext(stack, kept);
}

function addToContext({ workspace }: Pick<StackPlace, 'workspace'>, more: RunContext): void {
  workspace.envVars = { ...workspace.envVars, ...runEnvironment(mergedContext(runContext(workspace.envVars), more)) };
}

function isList(key: string): boolean {
  return Object.entries(rollout.parse({})).some(([name, value]) => name === key && Array.isArray(value));
}

function valueOf(text: string): string | number | boolean {
  if (text === 'true' || text === 'false') return text === 'true';
  return /^\d+$/.test(text) ? Number(text) : text;
}

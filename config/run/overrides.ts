import { runContext, type RunContext, type PartOfRun } from '@prox-ops/operations/runtime/contract/runContext';
import { asClones } from '../machines/platform';
import type { StackConfig } from '../schema';
import { ConfigError, Problem } from '../problem';
import { validate } from '../validate';

/** Sections that a run may override: they define how nodes are replaced, not the nodes. */
export const SETTABLE = ['rollout', 'linstor'] as const;
export type SettingOverrides = NonNullable<PartOfRun<'instead'>['overrides']>;

/**
 * The stack file's configuration, as this run changes it. It has no settings of `--set`: whatever the program builds from
 * it is stored or created in the cluster, and would outlast the run. @throws ConfigError
 */
export function inRun(config: StackConfig, run: RunContext): StackConfig {
  const { importSecrets } = run.instead ?? {};
  const cloned = Object.entries(run.nodes ?? {}).flatMap(([name, own]) =>
    own.change?.action === 'replace' || own.keepsNothing ? name : [],
  );
  const changed = asClones(withSlots(config, run), cloned);
  return importSecrets === undefined ? changed : { ...changed, talos: { ...changed.talos, importSecrets } };
}

/** With the settings of `--set`, for hooks and policies. Steps get them from the driver. @throws ConfigError */
export function forThisRun(config: StackConfig): StackConfig {
  const known = forRuns.get(config) ?? withOverrides(config, runContext().instead?.overrides);
  forRuns.set(config, known);
  return known;
}

/** Each node asks, and a validation takes as long as the stack file has nodes. */
const forRuns = new WeakMap<StackConfig, StackConfig>();

/** Overrides settings. @throws ConfigError for an unknown setting or an invalid value. */
export function withOverrides(config: StackConfig, settings: SettingOverrides | undefined): StackConfig {
  if (settings === undefined) return config;
  const given = SETTABLE.filter((section) => settings[section] !== undefined);
  const problems = given.filter((section) => config[section] === undefined).map(absentSection);
  if (problems.length > 0) throw new ConfigError(problems);
  const changed = given.map((section) => [section, overridden({ ...config[section] }, { ...settings[section] })]);
  return validate({ ...config, ...(Object.fromEntries(changed) as object) }, undefined, { decrypted: true });
}

function absentSection(section: string): Problem {
  const sentence = `The stack file has no section ${section}, so there is no setting to change.`;
  return new Problem([section], 'this section, because it is set', 'none', sentence);
}

/** Text for a list adds its entries, which commas separate. */
function overridden(section: Record<string, unknown>, given: Record<string, unknown>): Record<string, unknown> {
  const changes = Object.entries(given).map(([key, value]): [string, unknown] => {
    const list = section[key];
    if (!Array.isArray(list) || typeof value !== 'string') return [key, value];
    return [key, [...new Set<unknown>([...(list as unknown[]), ...value.split(',').map((entry) => entry.trim())])]];
  });
  return { ...section, ...Object.fromEntries(changes) };
}

/**
 * Overrides the release slot of single nodes. `releases` has what these slots have instead.
 * @throws ConfigError for an unknown node or an empty slot.
 */
export function withSlots(config: StackConfig, run: Pick<RunContext, 'nodes' | 'instead'>): StackConfig {
  const slots = Object.entries(run.nodes ?? {}).flatMap(([name, { slot }]) => (slot ? [[name, slot] as const] : []));
  if (slots.length === 0) return config;
  const nodes = { ...config.nodes };
  for (const [name, release] of slots) {
    const node = nodes[name];
    const sentence = `This run changes ${name}, but the stack file has no such node. Add it again.`;
    if (!node)
      throw new ConfigError([new Problem(['nodes', name], 'a node, because this run changes it', 'none', sentence)]);
    nodes[name] = { ...node, release };
  }
  return validate({ ...config, nodes, releases: { ...config.releases, ...run.instead?.releases } }, undefined, {
    decrypted: true,
  });
}

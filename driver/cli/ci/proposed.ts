import type { StackConfig } from '../../../config/schema';
import { planCluster } from '../../../config/plan';

/** Settings that decide where credentials are sent or files are read from. A pull request must not change them. */
const DESTINATIONS: [path: string, value: (config: StackConfig) => unknown][] = [
  ['cluster.name', ({ cluster }) => cluster.name],
  ['cluster.vip', ({ cluster }) => cluster.vip],
  [
    'cluster.endpoint',
    (config) => (config.cluster.vip === undefined ? planCluster(config).endpoint : config.cluster.endpoint),
  ],
  ['proxmox.endpoint', ({ proxmox }) => proxmox.endpoint],
  ['talos.imageFactory', ({ talos }) => talos.imageFactory],
  ['talos.importSecrets', ({ talos }) => talos.importSecrets],
  ['linstor.url', ({ linstor }) => linstor?.url],
  ['linstor.namespace', ({ linstor }) => linstor?.namespace],
  ['linstor.controllerSelector', ({ linstor }) => linstor?.controllerSelector],
];

/** Other keys of a stack file that decide who can read its secrets. */
const TOP_KEYS = ['encryptionsalt', 'encryptedkey', 'secretsprovider', 'environment'];

/**
 * Lists changes in a proposed stack file that could send credentials elsewhere. A pull request is planned with the code
 * of its target branch and the real credentials, but with the stack file of the pull request.
 */
export function foreignDestinations(
  trusted: { config: StackConfig; top: Record<string, unknown> },
  proposed: { config: StackConfig; top: Record<string, unknown> },
): string[] {
  const compare = (path: string, was: unknown, is: unknown) =>
    JSON.stringify(was) === JSON.stringify(is)
      ? []
      : [`${path}: must not change in a pull request (from ${shown(was)} to ${shown(is)})`];
  return [
    ...DESTINATIONS.flatMap(([path, value]) =>
      compare(`prox-ops:${path}`, value(trusted.config), value(proposed.config)),
    ),
    ...TOP_KEYS.flatMap((key) =>
      JSON.stringify(trusted.top[key]) === JSON.stringify(proposed.top[key])
        ? []
        : [`${key} must not change in a pull request`],
    ),
    ...changedSettings(trusted.top, proposed.top),
    ...newCommands(trusted.config, proposed.config),
  ];
}

/** A plan runs the commands of `rollout.checks` with access to the cluster. */
function newCommands(trusted: StackConfig, proposed: StackConfig): string[] {
  const known = trusted.rollout.checks.map(({ command }) => JSON.stringify(command));
  return proposed.rollout.checks.flatMap(({ command }, index) =>
    command === undefined || known.includes(JSON.stringify(command))
      ? []
      : [`prox-ops:rollout.checks.${index}.command: a new or changed command must be reviewed before it runs`],
  );
}

/** Lists changed provider settings and secrets: those must be merged before they are used. */
function changedSettings(trusted: Record<string, unknown>, proposed: Record<string, unknown>): string[] {
  const was = settings(trusted);
  const is = settings(proposed);
  const keys = [...new Set([...Object.keys(was), ...Object.keys(is)])];
  return keys
    .filter((key) => isGuarded(was[key], key) || isGuarded(is[key], key))
    .filter((key) => JSON.stringify(was[key]) !== JSON.stringify(is[key]))
    .map((key) => `${key} must not change in a pull request`);
}

function settings({ config }: Record<string, unknown>): Record<string, unknown> {
  return config !== null && typeof config === 'object' ? (config as Record<string, unknown>) : {};
}

function isGuarded(value: unknown, key: string): boolean {
  const secret = value !== null && typeof value === 'object' && 'secure' in value;
  return secret || !key.startsWith('prox-ops:');
}

function shown(value: unknown): string {
  return value === undefined ? 'none' : JSON.stringify(value);
}

import { join } from 'node:path';
import { mkdir } from 'node:fs/promises';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { type Mapping, mapping, valueAt } from '../../../../config/reading/values';
import type { StackConfig } from '../../../../config/schema';
import { planCluster } from '../../../../config/plan';
import { patchLists } from '../../../../config/reading/expand';
import { fileNamedBy, readPatchFile } from '../../../../config/reading/patchFiles';
import { cleanStack } from '../../../../config/rules/cleanStack';
import { isSopsText } from '../../../../config/reading/sops';
import { yamlValue } from '../../../../config/reading/yaml';
import { Blocked } from '../../../run/exit';
import { withValue } from '../../../stack/yamlEdit';
import { OWN_PATHS } from '../../../../config/run/ownFolder';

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
  const destinations = DESTINATIONS.flatMap(([path, value]) => {
    const [was, is] = [shown(value(trusted.config)), shown(value(proposed.config))];
    return was === is ? [] : [`prox-ops:${path}: must not change in a pull request (from ${was} to ${is})`];
  });
  return [
    ...destinations,
    ...changedKeys(TOP_KEYS, trusted.top, proposed.top),
    ...changedSettings(mapping(trusted.top.config), mapping(proposed.top.config)),
    ...newCommands(trusted.config, proposed.config),
    ...newPacks(trusted.config, proposed.config),
  ];
}

/** Names no value, because it may be a secret. */
function changedKeys(keys: string[], was: Mapping, is: Mapping): string[] {
  return keys
    .filter((key) => shown(was[key]) !== shown(is[key]))
    .map((key) => `${key} must not change in a pull request`);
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

/** A pack is code that runs with the credentials, and its path could lead into the checkout of the pull request. */
function newPacks({ policyPacks: known = [] }: StackConfig, { policyPacks = [] }: StackConfig): string[] {
  return policyPacks.flatMap((folder, index) =>
    known.some((one) => join(one, '.') === join(folder, '.'))
      ? []
      : [`prox-ops:policyPacks.${index}: a new policy pack must be reviewed before it runs`],
  );
}

/** Lists changed provider settings and secrets: those must be merged before they are used. */
function changedSettings(was: Mapping, is: Mapping): string[] {
  const isGuarded = (key: string): boolean =>
    !key.startsWith('prox-ops:') || [was[key], is[key]].some((value) => 'secure' in mapping(value));
  return changedKeys(Object.keys({ ...was, ...is }).filter(isGuarded), was, is);
}

function shown(value: unknown): string {
  return value === undefined ? 'none' : JSON.stringify(value);
}

/**
 * Copies the patch files of a pull request. They get new names, because their own could replace a file that is trusted.
 * @param text its valid stack file. @param encrypted the trusted patch files that sops has encrypted.
 * @returns that text with the new names. @throws Blocked for another encrypted file.
 */
export async function takePatchFiles(
  text: string,
  from: string,
  to: string,
  encrypted: string[] = [],
): Promise<string> {
  const trusted = encrypted.map((file) => readPatchFile(to, file));
  const content = yamlValue(text);
  const [talos, nodes] = ['talos', 'nodes'].map((name) => valueAt(content, ['config', `prox-ops:${name}`]));
  const stack = cleanStack({ talos, nodes });
  let edited = text;
  let copies = 0;
  for (const [section = '', ...rest] of patchLists(stack)) {
    const entries = [valueAt(stack, [section, ...rest])].flat();
    for (const [index, file] of entries.map(fileNamedBy).entries()) {
      if (file === undefined) continue;
      const patch = readPatchFile(from, file);
      // It could be any secret of the repository, and it names the servers that sops asks for the key.
      if (isSopsText(patch) && !trusted.includes(patch))
        throw new Blocked(
          `The pull request was not planned, because it adds or changes the encrypted patch ${file}. ` +
            `A maintainer can review it, and then run ${proxOps('plan')}`,
        );
      const copy = join(OWN_PATHS.proposed, `patch-${(copies += 1)}.yaml`);
      await mkdir(join(to, OWN_PATHS.proposed), { recursive: true });
      replaceFile(join(to, copy), patch);
      entries[index] = `@${copy}`;
      edited = withValue(edited, ['config', `prox-ops:${section}`, ...rest], entries);
    }
  }
  return edited;
}

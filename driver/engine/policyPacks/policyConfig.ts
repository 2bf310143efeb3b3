import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { secretFile, type SecretFile } from '@prox-ops/operations/clients/secretFile';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { keptFile } from '../../../config/reading/keptFiles';
import { readSavedText, Unreadable } from '../../../config/reading/textFile';
import { isMapping, mapping, type Mapping } from '../../../config/reading/values';
import { warn } from '../../../tools/print';
import { CommandError, orFail } from '../../run/exit';
import { checkPolicyText, type CheckedPolicies, type PolicyConfig } from '../../stack/policyFile';
import { portsOr } from '../../stack/ports';
import type { StackPlace } from '../../stack/settings';
import { problemLine, problemText, stackFileOf } from '../../stack/stackFile';
import { usersPacks } from '../../stack/usersPacks';
import { withExceptions } from './exceptions';
import { policiesIn } from './packPolicies';
import { OWN_PACK } from './policyPacks';

const policyPorts = portsOr({ secretFile });
export type PolicyPorts = ReturnType<typeof policyPorts>;

const warned = new Set<string>();

export function policyPathOf(stack: StackPlace): string {
  return join(stack.workspace.workDir, `Pulumi.${stack.name}.policies.json`);
}

/**
 * Reads the stack's policy file and returns its problems. Undefined if there is no such file.
 * @param packs those of this run. The packs of the stack file always count. @throws CommandError if it cannot be read.
 */
export async function checkPolicyFile(stack: StackPlace, packs: string[] = []): Promise<CheckedPolicies | undefined> {
  const path = policyPathOf(stack);
  if (!existsSync(keptFile(path))) return undefined;
  const text = orFail(Unreadable, () => readSavedText(keptFile(path), 'a JSON file'), `${path}: `);
  const ofUser = [...new Set([...usersPacks(stackFileOf(stack)), ...packs])].filter((pack) => pack !== OWN_PACK);
  return checkPolicyText(text, (names) => policiesIn(ofUser, names));
}

/** Like `checkPolicyFile`. @throws CommandError that lists all problems. */
export async function readPolicyFile(stack: StackPlace, packs: string[]): Promise<CheckedPolicies | undefined> {
  const checked = await checkPolicyFile(stack, packs);
  if (checked?.problems.length) throw new CommandError(`${policyPathOf(stack)}: ${problemText(checked.problems)}`);
  for (const line of (checked?.warnings ?? []).map((one) => `Warning: ${policyPathOf(stack)}, ${problemLine(one)}`)) {
    if (!warned.has(line)) warn(line);
    warned.add(line);
  }
  return checked;
}

/**
 * Writes a configuration for each pack, in the same order, and keeps these files while `use` runs. Our pack gets the built-in
 * entries of the stack's policy file. A pack of the user gets the other entries, on top of its config.json.
 * @param unjudged the URNs of resources whose violations do not count.
 */
export async function withPackConfigs<T>(
  stack: StackPlace,
  packs: string[],
  use: (files: string[]) => Promise<T>,
  unjudged: readonly string[] = [],
): Promise<T> {
  const read = packs.length > 0 ? await readPolicyFile(stack, packs) : undefined;
  const written: SecretFile[] = [];
  try {
    for (const pack of packs) {
      const ours = read && { ...read.builtIn, environments: read.environments };
      const config = pack === OWN_PACK ? (ours ?? packConfig(pack)) : overlaid(packConfig(pack), read?.others ?? {});
      const text = JSON.stringify(await withExceptions(pack, config, unjudged));
      written.push(await policyPorts(stack).secretFile('policies.json', text));
    }
    return await use(written.map(({ path }) => path));
  } finally {
    for (const file of written) file.remove();
  }
}

/** The config.json of a pack, if it has one. */
function packConfig(pack: string): Mapping {
  const path = join(pack === OWN_PACK ? dirname(pack) : pack, 'config.json');
  if (!existsSync(path)) return {};
  const text = orFail(Unreadable, () => readSavedText(path, 'a JSON file'), `${path}: `);
  const config = orUndefined((): unknown => JSON.parse(text.trim() || '{}'));
  if (isMapping(config)) return config;
  throw new CommandError(
    `The policies of ${pack} cannot run, because its config.json is not a JSON mapping. Correct it.`,
  );
}

function overlaid(base: Mapping, entries: PolicyConfig): Mapping {
  const merged = Object.entries(entries).map(([name, entry]): [string, Mapping] => {
    const before = typeof base[name] === 'string' ? { enforcementLevel: base[name] } : mapping(base[name]);
    return [name, { ...before, ...entry }];
  });
  return { ...base, ...Object.fromEntries(merged) };
}

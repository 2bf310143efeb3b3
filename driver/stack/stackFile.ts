import { withCurrentSchema } from '@prox-ops/operations/migrations/stackFile';
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import semver from 'semver';
import type { Document } from 'yaml';
import { root } from '../../tools/locations';
import { newestContract } from '../../config/contract';
import { withSettings } from '../../config/overrides';
import { ConfigError, counted } from '../../config/problem';
import type { Release, Slot, StackConfig } from '../../config/schema';
import { CommandError } from '../run/exit';
import { settingsOf, type StackPlace } from './settings';
import { checkStackText, type CheckedStack, type FileProblem } from './stackDocument';

/** What was last read from each file. Parsing takes up to 50 ms, and a rollout reads the stack file dozens of times. */
const lastRead = new Map<string, { text: string; config: StackConfig }>();

/** Reads a stack file. @throws CommandError that lists all problems, or if the file cannot be read. */
export async function readStackFile(path: string): Promise<StackConfig> {
  const text = await textOf(path);
  const last = lastRead.get(path);
  const config = last?.text === text ? last.config : requireValid(checkStackText(text, dirname(path)), path);
  lastRead.set(path, { text, config });
  // A copy, because callers may change it.
  return structuredClone(config);
}

/** Reads a stack file and returns its problems. @throws CommandError if the file cannot be read. */
export async function checkStackFile(path: string): Promise<CheckedStack> {
  return checkStackText(await textOf(path), dirname(path));
}

async function textOf(path: string): Promise<string> {
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    throw new CommandError(`${path}: expected a stack file, found ${(error as NodeJS.ErrnoException).code}`);
  }
}

/** The configuration of a stack, with the settings of this run. @throws CommandError that lists all problems. */
export async function stackConfig(stack: StackPlace): Promise<StackConfig> {
  const config = await readStackFile(stackFileOf(stack));
  try {
    return withSettings(config, settingsOf(stack));
  } catch (error) {
    if (error instanceof ConfigError) throw new CommandError(`--set: ${error.message}`);
    throw error;
  }
}

export function stackFileOf(stack: StackPlace): string {
  return join(stack.workspace.workDir, `Pulumi.${stack.name}.yaml`);
}

/** @throws CommandError that lists all problems. */
export function requireValid({ config, problems }: CheckedStack, path: string): StackConfig {
  if (!config || problems.length > 0) throw new CommandError(`${path}: ${problemText(problems)}`);
  return config;
}

/** `2 problems:` and a line for each. */
export function problemText(problems: FileProblem[]): string {
  const lines = problems.map(({ line, path, expected, found }) => {
    const where = [line === undefined ? '' : `line ${line}`, path].filter((part) => part !== '').join(', ');
    return `  ${where}: expected ${expected}, found ${found}`;
  });
  return [`${counted(problems.length, 'problem')}:`, ...lines].join('\n');
}

/**
 * Writes a release to the inactive slot and activates that slot. The other slot is not changed, so its templates are
 * kept. Fixes the contract of the machine configurations, which must not follow the release. Keeps comments and order.
 * @returns the active slot. @throws CommandError if the result would be invalid; the file is not changed then.
 */
export async function setRelease(path: string, release: Partial<Release> & { talos: string }): Promise<string> {
  const checked = await checkStackFile(path);
  const { document } = checked;
  const config = requireValid(checked, path);
  const active = config.releases[config.releases.active];
  if (active?.talos === release.talos && (release.kubernetes ?? active.kubernetes) === active.kubernetes)
    return config.releases.active;
  const slot = config.releases.active === 'a' ? 'b' : 'a';
  const kubernetes = release.kubernetes ?? active?.kubernetes ?? '';
  const node = document.createNode({ talos: release.talos, kubernetes }, { flow: true });
  document.setIn(['config', 'prox-ops:releases', slot], node);
  document.setIn(['config', 'prox-ops:releases', 'active'], slot);
  // An invalid version is reported with all other problems before the file is written.
  const valid = semver.valid(release.talos) !== null;
  if (config.talos.contract === undefined && active && valid && semver.gt(release.talos, active.talos))
    document.setIn(['config', 'prox-ops:talos', 'contract'], newestContract(active.talos));
  // A node that was kept on this slot wants its old release, not the new one.
  for (const [name, held] of Object.entries(config.nodes))
    if (held.release === slot) document.deleteIn(['config', 'prox-ops:nodes', name, 'release']);
  await writeIfValid(path, document);
  return slot;
}

/**
 * Keeps a node on a slot. Without a slot, the node follows the active one again. Keeps comments and order.
 * @throws CommandError if the result would be invalid; the file is not changed then.
 */
export async function setNodeSlot(path: string, node: string, slot: Slot | undefined): Promise<void> {
  const { document } = await checkStackFile(path);
  const where = ['config', 'prox-ops:nodes', node, 'release'];
  if (slot === undefined) document.deleteIn(where);
  else document.setIn(where, slot);
  await writeIfValid(path, document);
}

/** Removes the entry of an adopted node, which describes its deleted VM. Keeps comments and order. */
export async function forgetAdopted(path: string, node: string): Promise<void> {
  // Most stacks have none. The configuration is cached, and parsing the document takes up to 50 ms.
  if ((await readStackFile(path)).adopted.nodes[node] === undefined) return;
  const { document } = await checkStackFile(path);
  const entry = ['config', 'prox-ops:adopted', 'nodes', node];
  if (!document.hasIn(entry)) return;
  document.deleteIn(entry);
  await writeIfValid(path, document);
}

async function writeIfValid(path: string, document: Document): Promise<void> {
  const schema = join(root(), 'config/schemas/stack.schema.json');
  const text = withCurrentSchema(document.toString({ lineWidth: 0 }), path, schema);
  requireValid(checkStackText(text), path);
  await writeFile(path, text);
}

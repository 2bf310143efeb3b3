import { withCurrentSchema } from '@prox-ops/operations/migrations/stackFile';
import { statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { mismatchText, onError, orUndefined } from '@prox-ops/operations/runtime/errors';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { isDeepStrictEqual } from 'node:util';
import semver from 'semver';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { root } from '../../tools/locations';
import { secretAdvice } from '../../config/advice/secrets';
import { contractOf } from '../../config/releases/contract';
import { heldNodes } from '../../config/releases/held';
import { isSameRelease, oppositeOf } from '../../config/releases/slots';
import { withOverrides, withSlots } from '../../config/run/overrides';
import { ConfigError } from '../../config/problem';
import { mapping, valueAt } from '../../config/reading/values';
import { contentOf } from '../../config/reading/yaml';
import type { Release, Slot, StackConfig } from '../../config/schema';
import type { SlotRelease } from '../../config/shapes/talos';
import { warn } from '../../tools/print';
import { CommandError, orFail } from '../run/exit';
import { hideDecrypted } from './encryptedFiles';
import type { StackPlace } from './settings';
import { checkStackText, type CheckedStack, type FileProblem } from './stackDocument';
import { EditConflict, saveStackText, withStackFileLock } from './stackFileLock';
import { readStackText } from './stackText';
import { withValue } from './yamlEdit';
import { refuseProjectSettings } from './otherSources';
import { portsOr } from './ports';
import { keptFile } from '../../config/reading/keptFiles';

/** What was last read from each file. Parsing takes up to 50 ms, and a rollout reads the stack file dozens of times. */
const lastRead = new Map<string, { source: string; checked: CheckedStack }>();
const warnedOf = new Set<string>();

export interface Reading {
  /** Without it, encrypted patches are left out. That needs no key, but nothing may then be decided about a machine. */
  runsSops?: boolean;
}

/** Reads a stack file. @throws CommandError that lists all problems, or if the file cannot be read. */
export async function readStackFile(path: string, reading: Reading = {}): Promise<StackConfig> {
  const checked = await parseStackFile(path, reading);
  const config = requireValid(checked, path);
  const [undecrypted] = checked.undecrypted;
  if (undecrypted) throw new CommandError(mismatchText(undecrypted));
  if (!warnedOf.has(path)) for (const line of checked.warnings.map(problemLine)) warn(`Warning: ${path}, ${line}`);
  warnedOf.add(path);
  // A copy, because callers may change it.
  return structuredClone(config);
}

/** Reads a stack file and returns its problems, with warnings of secrets. @throws CommandError if it cannot be read. */
export async function checkStackFile(path: string, reading: Reading = {}): Promise<CheckedStack> {
  const checked = await parseStackFile(path, reading);
  const { config, problems, warnings, document, locateWritten } = checked;
  if (!config || problems.length > 0) return checked;
  const secrets = secretAdvice(mapping(valueAt(contentOf(document), ['config'])), config, dirname(path));
  return { ...checked, warnings: [...secrets.map(locateWritten), ...warnings] };
}

function parseStackFile(path: string, { runsSops = false }: Reading = {}): Promise<CheckedStack> {
  return Promise.resolve().then(() => {
    const checked = current(path, runsSops && encryptedFilesOf(path).length > 0);
    refuseProjectSettings(path);
    return checked;
  });
}

/** The patch files that a stack file names, relative to its folder. @throws CommandError if it cannot be read. */
export function patchFilesOf(path: string): string[] {
  return current(path).patchFiles;
}

/** The patch files that sops has encrypted. */
export function encryptedFilesOf(path: string): string[] {
  return current(path).encryptedFiles;
}

function current(path: string, runsSops = false): CheckedStack {
  const text = readStackText(path);
  const sourceOf = ({ patchFiles }: CheckedStack): string => {
    const found = patchFiles.map((file) => statSync(keptFile(join(dirname(path), file)), { throwIfNoEntry: false }));
    return [text, ...found.flatMap((file) => [file?.size, file?.ctimeMs])].join('\0');
  };
  const key = `${runsSops} ${path}`;
  const last = lastRead.get(key);
  if (last && last.source === sourceOf(last.checked)) return last.checked;
  const checked = checkStackText(text, dirname(path), runsSops);
  if (runsSops) hideDecrypted(Object.keys(checked.config?.nodes ?? {}));
  if (checked.problems.length + checked.undecrypted.length === 0)
    lastRead.set(key, { source: sourceOf(checked), checked });
  return checked;
}

export const filePorts = portsOr({ readStackFile, writeIfValid });

/** The configuration of a stack, with the settings of this run. @throws CommandError that lists all problems. */
export async function stackConfig(stack: StackPlace, reading: Reading = { runsSops: true }): Promise<StackConfig> {
  const config = await filePorts(stack).readStackFile(stackFileOf(stack), reading);
  const run = runContext(stack.workspace.envVars);
  return orFail(ConfigError, () => withSlots(withOverrides(config, run.instead?.overrides), run), '--set: ');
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
  return [`${counted(problems.length, 'problem')}:`, ...problems.map(problemLine)].join('\n  ');
}

export function problemLine({ file = '', line, path, alsoFor, ...problem }: FileProblem): string {
  // In front of the message, because that may end with something to paste.
  const place = alsoFor ? `${path} (also for ${named(alsoFor, Infinity)})` : path;
  const where = [file, line === undefined ? '' : `line ${line}`, place].filter((part) => part !== '').join(', ');
  return `${where}: ${mismatchText(problem)}`;
}

/**
 * Writes a release to a slot and activates that slot. Keeps comments and order.
 * @param own its own images. Default: see `imagesFor`. @param running see `releaseEdits`.
 * @returns the active slot. @throws CommandError if the result would be invalid; the file is not changed then.
 */
export function setRelease(
  path: string,
  release: Partial<Release> & { talos: string },
  own?: Pick<SlotRelease, 'images'>,
  running: Release[] = [],
): Promise<string> {
  return withStackFileLock(path, async () => {
    const { slot, edits } = releaseEdits(await readStackFile(path), release, own, running);
    if (edits.length > 0) await writeIfValid(path, edits);
    return slot;
  });
}

/**
 * Chooses the inactive slot, unless only that one has a release that nodes run. The other slot keeps its templates. Fixes the
 * contract of the machine configurations, which must not follow the release.
 * @param running the releases of the nodes, as far as they are known.
 */
export function releaseEdits(
  config: StackConfig,
  release: Partial<Release> & { talos: string },
  own?: Pick<SlotRelease, 'images'>,
  running: Release[] = [],
): { slot: Slot; edits: StackFileEdit[] } {
  const active = config.releases[config.releases.active];
  const inactive = oppositeOf(config.releases.active);
  const kubernetes = release.kubernetes ?? active?.kubernetes ?? '';
  const has = (one: Slot, releases: Release[]): boolean =>
    releases.some((it) => isSameRelease(it, config.releases[one]));
  const wanted = [{ talos: release.talos, kubernetes }];
  const isNeeded = has(inactive, running) && !has(config.releases.active, running) && !has(inactive, wanted);
  const slot = isNeeded && !active?.images ? config.releases.active : inactive;
  const images = own ? own.images : imagesFor(config, inactive, release.talos);
  if (has(config.releases.active, wanted) && isDeepStrictEqual(images, active?.images))
    return {
      slot: config.releases.active,
      edits: heldNodes(config).map((name) => [['nodes', name, 'release'], undefined]),
    };
  const edits: StackFileEdit[] = [...slotEdits(slot, wanted[0]), [['releases', 'active'], slot]];
  if (!isDeepStrictEqual(images, config.releases[slot]?.images)) edits.push([['releases', slot, 'images'], images]);
  // An invalid version is reported with all other problems before the file is written.
  const valid = semver.valid(release.talos) !== null;
  if (config.talos.contract === undefined && active && valid && semver.gt(release.talos, active.talos))
    edits.push([['talos', 'contract'], contractOf(config, active)]);
  // A node was kept on its release because of the active one, which is history now.
  for (const [name, held] of Object.entries(config.nodes))
    if (held.release === inactive) edits.push([['nodes', name, 'release'], undefined]);
  return { slot, edits };
}

/** Those of a slot with the same Talos. @throws CommandError if the nodes would lose their own images. */
function imagesFor({ releases }: StackConfig, slot: Slot, talos: string): SlotRelease['images'] {
  const [active, other] = [releases[releases.active], releases[slot]];
  const { images } = [active, other].find((one) => one?.talos === talos) ?? {};
  if (images !== undefined || active?.images === undefined) return images;
  throw new CommandError(
    `The nodes have your own images, and the stack file has none for Talos ${talos}. ` +
      `Write the release with its images into releases.${slot}, and set releases.active: ${slot}.`,
  );
}

/**
 * Keeps a node on a slot. Without a slot, the node follows the active one again. Keeps comments and order.
 * @throws CommandError if the result would be invalid; the file is not changed then.
 */
export async function setNodeSlot(path: string, node: string, slot: Slot | undefined): Promise<void> {
  await writeIfValid(path, [[['nodes', node, 'release'], slot]]);
}

/** Gives a slot a release, or deletes it. Keeps its comments. */
export function slotEdits(slot: Slot, release: Release | undefined): StackFileEdit[] {
  if (!release) return [[['releases', slot], undefined]];
  return (['talos', 'kubernetes'] as const).map((part): StackFileEdit => [['releases', slot, part], release[part]]);
}

/** Writes a release to both slots, for a cluster that cannot return to the ones that they have. */
export function setOnlyRelease(
  path: string,
  { talos, kubernetes }: Release,
  own?: Pick<SlotRelease, 'images'>,
): Promise<void> {
  return withStackFileLock(path, async () => {
    const config = await readStackFile(path);
    const images = own ? own.images : imagesFor(config, oppositeOf(config.releases.active), talos);
    const active = config.releases[config.releases.active];
    const edits = (['a', 'b'] as const).flatMap((slot): StackFileEdit[] => [
      ...slotEdits(slot, { talos, kubernetes }),
      [['releases', slot, 'images'], images],
    ]);
    const contract = contractOf(config, active ?? { talos });
    await writeIfValid(path, [...edits, [['talos', 'contract'], contract]]);
  });
}

/** An undefined value removes the key. */
export type StackFileEdit = [at: [section: keyof StackConfig, ...keys: string[]], value: unknown];

/** Keeps comments and order. @throws CommandError if the result would be invalid; the file is not changed then. */
export function writeIfValid(path: string, edits: StackFileEdit[]): Promise<void> {
  const kept = keptFile(path);
  return withStackFileLock(kept, async () => {
    const before = current(path);
    if (!before.config) requireValid(before, path);
    const planned = readStackText(path);
    const text = withEdits(planned, edits, path);
    if (kept !== path)
      await writeSavedFile(path, edits, (saved) => (saved === planned ? text : withEdits(saved, edits, path)));
    saveStackText(kept, text);
  });
}

/** The owner may have edited the file since the run has read it. That must neither be lost nor stop a rollback. */
async function writeSavedFile(path: string, edits: StackFileEdit[], edit: (saved: string) => string): Promise<void> {
  const isSaved = await withStackFileLock(path, () => {
    const text = orUndefined(() => edit(readStackText(path, path)));
    if (text !== undefined) saveStackText(path, text);
    return text !== undefined;
  }).catch(onError([EditConflict], () => false));
  if (isSaved) return;
  const advice = edits.map(([at, value]) =>
    value === undefined ? `remove ${at.join('.')}` : `set ${at.join('.')}: ${JSON.stringify(value)}`,
  );
  warn(
    `Warning: This run cannot write to ${path}, which was changed meanwhile. Before the next run, ${advice.join(', and ')}`,
  );
}

/** @throws CommandError if the result is invalid. */
function withEdits(before: string, edits: StackFileEdit[], path: string): string {
  const edited = edits.reduce(
    (text, [[section, ...keys], value]) => withValue(text, ['config', `prox-ops:${section}`, ...keys], value),
    before,
  );
  const schema = join(root(), 'config/schemas/stack.schema.json');
  const text = withCurrentSchema(edited, path, schema);
  requireValid(checkStackText(text), path);
  return text;
}

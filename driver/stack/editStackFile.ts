import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { addDefaults } from '../../config/reading/defaults';
import { isMapping, mapping, type Mapping, valueAt } from '../../config/reading/values';
import { contentOf } from '../../config/reading/yaml';
import { cleanStack } from '../../config/rules/cleanStack';
import { STACK_KEYS } from '../../config/schema';
import type { StackFile } from '../../config/stackFileType';
import { CommandError } from '../run/exit';
import { checkStackText, type FileProblem } from './stackDocument';
import { problemText, requireValid } from './stackFile';
import { saveStackText, withoutOtherWriters, withStackFileLock } from './stackFileLock';
import { readStackText } from './stackText';
import { withValues, type YamlEdit } from './yamlEdit';

/**
 * Gives `change` the values of a stack file in their clean form, so `8G` is 8192, and writes only those that it has changed.
 * @returns whether the file has changed. @throws CommandError if the result is invalid; the file is not changed then.
 */
export function editStackFile(path: string, change: (file: StackFile) => unknown): Promise<boolean> {
  return withStackFileLock(path, () => editText(path, readStackText(path), change));
}

async function editText(path: string, saved: string, change: (file: StackFile) => unknown): Promise<boolean> {
  const written = sectionsOf(saved, path);
  const before = structuredClone(written);
  addDefaults(before);
  const draft = structuredClone(before);
  const result = await withoutOtherWriters(() => change(draft as unknown as StackFile));
  // An arrow function that only assigns returns that value, so only a whole file counts as a result.
  const after = isMapping(result) && 'cluster' in result && 'nodes' in result ? result : draft;
  const edits = editsBetween(plain(before), plain(after), written, []);
  const text = withValues(
    saved,
    edits.map(([[section = '', ...keys], value]) => [['config', `prox-ops:${section}`, ...keys], value]),
  );
  if (text === saved) return false;
  refuse(checkStackText(text, dirname(path)).problems, path);
  saveStackText(path, text);
  return true;
}

/** A file with the right shape may break other rules, because the edit may be the cure. */
function sectionsOf(text: string, path: string): Mapping {
  const checked = checkStackText(text, dirname(path));
  if (!checked.config) requireValid(checked, path);
  const all = mapping(valueAt(contentOf(checked.document), ['config']));
  return cleanStack(Object.fromEntries(STACK_KEYS.map((key) => [key, all[`prox-ops:${key}`]])));
}

/** JSON would write null for NaN, and the stack file would take that for "use the default". */
function plain(values: Mapping): Mapping {
  const isLost = (value: unknown): boolean =>
    typeof value === 'function' || typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value));
  const refuseLost = (key: string, value: unknown): unknown => {
    if (!isLost(value) && !(value instanceof Promise)) return value;
    const found =
      typeof value === 'number' ? String(value) : value instanceof Promise ? 'a promise' : `a ${typeof value}`;
    throw new CommandError(
      `The edit was not saved, because it sets ${key} to ${found}, which a stack file cannot hold.`,
    );
  };
  return JSON.parse(JSON.stringify(values, refuseLost)) as Mapping;
}

/** @param written what the file has at this place. A mapping that is only a default is written whole. */
function editsBetween(before: unknown, after: unknown, written: unknown, at: string[]): YamlEdit[] {
  if (isDeepStrictEqual(before, after)) return [];
  if (!isMapping(before) || !isMapping(after) || !isMapping(written)) return [[at, after]];
  // Additions come first: a mapping that is empty for a moment would lose its layout.
  return Object.keys({ ...after, ...before }).flatMap((key) =>
    editsBetween(before[key], after[key], written[key], [...at, key]),
  );
}

function refuse(problems: FileProblem[], path: string): void {
  if (problems.length === 0) return;
  // Their lines are those of a text that was not saved.
  const placed = problems.map(({ line, ...problem }) => (problem.path === '' && line ? { ...problem, line } : problem));
  throw new CommandError(`The edit was not saved, because ${path} would have ${problemText(placed)}`);
}

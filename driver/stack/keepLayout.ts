import { readFile, writeFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { mapping, valueAt } from '../../config/reading/values';
import { yamlValue } from '../../config/reading/yaml';
import { withValue } from './yamlEdit';

/**
 * Lets Pulumi write to a stack file, and then keeps only the values that it changed. Pulumi prints the whole file again:
 * without empty lines, aliases and merge keys.
 */
export async function keepingLayout<T>(path: string, write: () => Promise<T>): Promise<T> {
  const read = (): Promise<string> => readFile(path, 'utf8').catch(() => '');
  const before = await read();
  const result = await write();
  const after = await read();
  if (before !== after) await writeFile(path, withChanges(before, after));
  return result;
}

function withChanges(before: string, after: string): string {
  try {
    const [was, is] = [mapping(yamlValue(before)), mapping(yamlValue(after))];
    const top = Object.keys({ ...was, ...is }).flatMap((key) => (key === 'config' ? [] : [[key]]));
    const settings = Object.keys({ ...mapping(was.config), ...mapping(is.config) }).map((key) => ['config', key]);
    return [...top, ...settings]
      .filter((at) => !isDeepStrictEqual(valueAt(was, at) ?? '', valueAt(is, at) ?? ''))
      .reduce((text, at) => withValue(text, at, valueAt(is, at)), before);
  } catch {
    // The salt or the secret matters more than the layout.
    return after;
  }
}

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { patchLists } from '../../../config/patches/expand';
import { fileNamedBy, readPatchFile } from '../../../config/patches/patchFiles';
import { cleanStack } from '../../../config/reading/cleanStack';
import { valueAt } from '../../../config/reading/values';
import { yamlValue } from '../../../config/reading/yaml';
import { withValue } from '../../stack/yamlEdit';

const FOLDER = join('.prox-ops', 'proposed');

/**
 * Copies the patch files of a pull request. They get new names, because their own could replace a file that is trusted.
 * @param text its valid stack file. @returns that text with the new names.
 */
export async function takePatchFiles(text: string, from: string, to: string): Promise<string> {
  const content = yamlValue(text);
  const [talos, nodes] = ['talos', 'nodes'].map((name) => valueAt(content, ['config', `prox-ops:${name}`]));
  const stack = cleanStack({ talos, nodes });
  let edited = text;
  let copies = 0;
  for (const [section = '', ...rest] of patchLists(stack)) {
    const entries = [valueAt(stack, [section, ...rest])].flat();
    for (const [index, file] of entries.map(fileNamedBy).entries()) {
      if (file === undefined) continue;
      const copy = join(FOLDER, `patch-${(copies += 1)}.yaml`);
      await mkdir(join(to, FOLDER), { recursive: true });
      await writeFile(join(to, copy), readPatchFile(from, file));
      entries[index] = `@${copy}`;
      edited = withValue(edited, ['config', `prox-ops:${section}`, ...rest], entries);
    }
  }
  return edited;
}

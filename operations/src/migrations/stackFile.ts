import { existsSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';

const SCHEMA = /(?<=^# yaml-language-server: \$schema=)(config\/)?schemas\/stack\.schema\.json/m;

/** Stack files of both formats name the editor's schema by its place in a clone. @param schema where it is now. */
export function withCurrentSchema(text: string, stackFile: string, schema: string): string {
  const folder = dirname(stackFile);
  return text.replace(SCHEMA, (named) => (existsSync(resolve(folder, named)) ? named : relative(folder, schema)));
}

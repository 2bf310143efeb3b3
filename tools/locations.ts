import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

/** The folder of versions.yaml. Searched upwards, because these files run as source and compiled, in several folders. */
export function root(from = __dirname): string {
  if (existsSync(join(from, 'versions.yaml'))) return from;
  if (dirname(from) === from)
    throw new Error(`prox-ops is not completely installed: there is no versions.yaml above ${__dirname}`);
  return root(dirname(from));
}

/**
 * The cache for tools: PROX_OPS_CACHE, else prox-ops in XDG_CACHE_HOME, else ~/.cache/prox-ops. It is outside the
 * checkout, so that all checkouts share it and `git clean` does not delete it.
 */
export function defaultCacheDirectory(env: NodeJS.ProcessEnv = process.env): string {
  return env['PROX_OPS_CACHE'] || join(env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'prox-ops');
}

/** The nearest node_modules with a package, as Node searches it from a folder. */
export function modulesWith(name: string, from: string): string | undefined {
  const modules = join(from, 'node_modules');
  if (existsSync(join(modules, name, 'package.json'))) return modules;
  return dirname(from) === from ? undefined : modulesWith(name, dirname(from));
}

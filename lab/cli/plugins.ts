import { missingPlugins } from '../daemon/installed-plugins.js';
import { EXIT, LabError } from '../daemon/errors.js';
import { ensureTools, pluginInstallArguments, printProgress, runProgram } from '../../tools/index.js';
import type { Output } from './context.js';

/** Downloads the provider plugins that are neither installed nor on PATH. @throws LabError when one fails. */
export async function installPlugins({ out }: Output): Promise<number> {
  const missing = missingPlugins(process.env);
  if (missing.length === 0) {
    out('all provider plugins are installed');
    return EXIT.done;
  }
  const { pulumi } = await ensureTools(['pulumi'], { progress: printProgress() });
  for (const plugin of missing) {
    const { code, stderr } = await runProgram(pulumi, pluginInstallArguments(plugin));
    if (code !== 0) throw new LabError(`installing ${plugin.name} ${plugin.version} failed: ${stderr.trim()}`);
    out(`installed ${plugin.name} ${plugin.version}`);
  }
  return EXIT.done;
}

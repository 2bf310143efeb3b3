import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { EXTRA_TOOL_NAMES, type AnyToolName, TOOL_NAMES } from './catalog';
import { ensureTools } from './ensure';
import { printProgress } from './progress';
import { warn } from './print';

/** `node build/tools/run.js TOOL ARGS` runs a tool, and installs it first when it is missing. */
async function main([name = '', ...args]: string[]): Promise<void> {
  const known: readonly string[] = [...TOOL_NAMES, ...EXTRA_TOOL_NAMES];
  if (!known.includes(name)) throw new Error(`expected one of ${known.join(', ')}, found '${name}'`);
  const tool = name as AnyToolName;
  const { [tool]: file } = await ensureTools([tool], { progress: printProgress() });
  const [code] = (await once(spawn(file, args, { stdio: 'inherit' }), 'exit')) as [number | null];
  process.exitCode = code ?? 1;
}

main(process.argv.slice(2)).catch((error: unknown) => {
  warn(error instanceof Error ? error.message : String(error));
  process.exitCode = 1;
});

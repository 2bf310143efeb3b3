import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { delimiter, join } from 'node:path';
import { isExecutable } from '../../tools/probe';

/** Finds `prox-ops-NAME` in node_modules or on PATH: other packages can add commands this way, as in git. */
export function findExternal(name: string): string | undefined {
  const directories = [
    join(__dirname, '..', '..', '..', 'node_modules', '.bin'),
    ...(process.env.PATH ?? '').split(delimiter),
  ];
  return directories.map((directory) => join(directory, `prox-ops-${name}`)).find(isExecutable);
}

/** Runs an external command in this terminal and resolves with its exit code, or 130 if a signal ended it. */
export async function runExternal(file: string, args: string[]): Promise<number> {
  const child = spawn(file, args, { stdio: 'inherit' });
  // The terminal sends Ctrl-C to the child as well. This process must outlive it to return its exit code.
  process.on('SIGINT', () => undefined);
  const [code] = (await once(child, 'exit')) as [number | null];
  return code ?? 130;
}

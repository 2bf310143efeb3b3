import { execFile } from 'node:child_process';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** talosctl rejected a machine configuration. The message is talosctl's. */
export class ConfigurationRefused extends Error {}

/**
 * Validates a machine configuration with the real talosctl.
 * @param directory for a temporary copy of the configuration (mode 0600).
 * @returns talosctl's warnings. @throws ConfigurationRefused with talosctl's message.
 */
export async function validateConfiguration(
  talosctl: string,
  text: Buffer,
  directory: string,
  signal: AbortSignal,
): Promise<string[]> {
  await using temporary = await mkdtempDisposable(join(directory, 'validate-'));
  const file = join(temporary.path, 'machine.yaml');
  try {
    await writeFile(file, text, { mode: 0o600 });
    const { stderr } = await run(talosctl, ['validate', '--mode', 'cloud', '--config', file], { signal });
    return stderr
      .split('\n')
      .filter((line) => line.startsWith('WARNING: '))
      .map((line) => line.slice('WARNING: '.length).trim());
  } catch (error) {
    const { stderr, name } = error as Error & { stderr?: string };
    if (name === 'AbortError' || stderr === undefined) throw error;
    throw new ConfigurationRefused(stderr.trim().replaceAll(temporary.path, ''));
  }
}

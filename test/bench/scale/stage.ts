import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

/** An input of one size, and the place where commands run on it. */
export interface Stage {
  start(program: string, args: string[]): ChildProcess;
  close(): Promise<void> | void;
}

/** Texts by their path in a folder. */
export type Files = Record<string, string>;

/** A temporary folder with these files. Those in `bin/` are programs. @param env gets that folder. */
export function folderStage(files: Files, env: (folder: string) => NodeJS.ProcessEnv): Stage {
  const root = mkdtempSync(join(tmpdir(), 'prox-ops-bench-'));
  const cwd = join(root, 'project');
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text, { mode: path.startsWith('bin/') ? 0o700 : 0o600 });
  }
  const environment = { ...process.env, XDG_STATE_HOME: join(root, 'state'), ...env(cwd) };
  return {
    start: (program, args) => spawn(program, args, { cwd, env: environment, stdio: ['ignore', 'pipe', 'pipe'] }),
    close: () => rmSync(root, { recursive: true }),
  };
}

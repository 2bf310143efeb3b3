import { chmodSync, copyFileSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { labRoot } from '../locations.js';

/** What to add to a file system. The keys are paths in it. */
export interface Layout {
  folders?: string[];
  texts?: Record<string, string>;
  /** Programs of the host to copy. */
  programs?: Record<string, string>;
  links?: Record<string, string>;
}

export function layOut(root: string, { folders = [], texts = {}, programs = {}, links = {} }: Layout): void {
  const place = (path: string): string => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    // A link may be in its place, whose target would be looked up on the host.
    rmSync(join(root, path), { force: true });
    return join(root, path);
  };
  for (const folder of folders) mkdirSync(join(root, folder), { recursive: true });
  for (const [path, text] of Object.entries(texts)) writeFileSync(place(path), text);
  for (const [path, target] of Object.entries(links)) symlinkSync(target, place(path));
  for (const [path, source] of Object.entries(programs)) {
    copyFileSync(source, place(path));
    chmodSync(join(root, path), 0o755);
  }
}

export function script(name: string): string {
  return join(labRoot(), 'real', 'scripts', name);
}

import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { orUndefined } from '../errors.js';
import { OWN_FOLDER } from '../files/privateFolder.js';

/*
 * In a direct `pulumi up`, the program provides talosctl. The steps run in another process of the engine, which has the same
 * working directory and none of the program's variables. So they find it by a link.
 */

const linkFolder = (): string => resolve(OWN_FOLDER, 'bin');

/** A project may be read-only. A step then says that talosctl must be on PATH. */
export function linkTalosctl(program: string): void {
  const link = join(linkFolder(), 'talosctl');
  orUndefined(() => {
    mkdirSync(linkFolder(), { recursive: true });
    rmSync(link, { force: true });
    symlinkSync(program, link);
  });
}

/** A talosctl on PATH comes first. */
export function useLinkedTalosctl(): void {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  if (!process.env['PROX_OPS_TALOSCTL'] && !folders.includes(linkFolder()))
    process.env['PATH'] = [...folders, linkFolder()].join(delimiter);
}

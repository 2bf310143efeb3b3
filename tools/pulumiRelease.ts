import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { catalog } from './catalog';
import { Downloader } from './download';
import { ToolsError } from './errors';
import { withLock } from './lock';

/**
 * Puts the pinned Pulumi CLI with its language hosts into `bin` of this folder, as Pulumi's installer does. That installer
 * ignores HTTPS_PROXY and checks no checksum. @param isInstalled whether another process has done it meanwhile.
 */
export async function installPulumi(root: string, isInstalled: () => Promise<boolean>): Promise<void> {
  const { download } = catalog().pulumi;
  if (!download) throw new ToolsError('Pulumi has no download for this machine');
  const [bin, partial] = [join(root, 'bin'), join(root, 'bin.partial')];
  await withLock(join(root, 'lock'), {}, async () => {
    if (existsSync(bin) && (await isInstalled())) return;
    rmSync(partial, { force: true, recursive: true });
    await new Downloader().fetch({ ...download, archiveMember: 'pulumi/' }, partial);
    rmSync(bin, { force: true, recursive: true });
    renameSync(partial, bin);
  });
}

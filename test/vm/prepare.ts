import { checkHost } from '../../lab/real/host';
import { PLATFORMS } from '../../lab/vm/imager';
import { ensureVmParts } from '../../lab/vm/parts';
import { ensureTools, printProgress } from '../../tools/index';

/** Runs before the tests, whose network has no uplink. */
async function prepare(): Promise<void> {
  checkHost();
  await ensureTools(['talosctl'], { progress: printProgress() });
  for (const platform of PLATFORMS) await ensureVmParts(platform, console.log);
}

prepare().catch((error: unknown) => {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
});

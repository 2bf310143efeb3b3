import { preflight } from '../factory/preflight.js';
import { whyUnreadable } from '../newer-documents.js';
import { afterUpgrade } from '../kernel-args.js';
import type { CallContext, Methods, Send, Guest } from '../context.js';
import { RpcError, failedPrecondition, invalidArgument } from './status.js';

/** The installer's exit code when its preflight checks fail. */
const REFUSED = 1;

/** Installs another Talos version. The running system does not change until the next reboot. */
export const lifecycleMethods: Methods = {
  unary: {},
  streaming: {
    '/machine.LifecycleService/Upgrade': upgrade,
  },
};

/** Machines with an installation in progress. */
const installing = new WeakSet<Guest>();

interface UpgradeRequest {
  source: { image_name: string } | null;
}

async function upgrade(guest: Guest, { source }: UpgradeRequest, send: Send, { signal }: CallContext): Promise<void> {
  if (installing.has(guest)) throw failedPrecondition('another installation/upgrade is already in progress');
  const image = source?.image_name ?? '';
  if (image === '') throw invalidArgument('installer image name is required');
  installing.add(guest);
  try {
    await install(guest, image, (progress) => send({ progress }), signal);
  } finally {
    installing.delete(guest);
  }
}

async function install(
  guest: Guest,
  image: string,
  send: (progress: object) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const boot = guest.boot!;
  const { fleet, disk, system } = boot;
  const target = preflight(fleet.images, system.version, image);
  await send({ message: `running Talos installer ${'version' in target ? target.version : ''}` });
  if ('refused' in target) {
    if (!fleet.images.knowsInstaller(image)) throw new RpcError(13, `upgrade failed: ${target.refused}`);
    await send({ message: `pre-flight checks failed: ${target.refused}` });
    return send({ exit_code: REFUSED });
  }
  const configuration = boot.configuration?.text ?? '';
  if (whyUnreadable(configuration, target.version) !== undefined) {
    await send({ message: 'error loading machine configuration: a document is not registered' });
    return send({ exit_code: 1 });
  }
  await fleet.world.clock.delay(fleet.world.durations.install, signal);
  disk.installed = afterUpgrade(boot, target);
  await send({ message: 'installation of the new system is complete' });
  await send({ exit_code: 0 });
}

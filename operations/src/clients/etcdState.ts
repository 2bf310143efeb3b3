import { messageOf } from '../runtime/errors.js';
import { isTalosAtLeast } from '../runtime/talosRelease.js';
import type { TalosCli } from './talos.js';

/** etcd creates it when it first starts. */
const DATA = '/var/lib/etcd/member';

export type EtcdStateReader = Pick<TalosCli, 'serviceState' | 'specs' | 'usedBytes' | 'version'>;

export type EtcdPhase =
  /** It waits for the machine's disk, time or image, or is between two other phases. */
  | 'preparing'
  /** It tries to join a cluster, and accepts a bootstrap meanwhile. */
  | 'joining'
  /** It could not start, for example from a snapshot. It accepts another bootstrap. */
  | 'failed'
  | 'running'
  /** Its member has left. It joins again only after a reboot, and accepts no bootstrap until then. */
  | 'left'
  /** Before Talos 1.15: its member has left, or a bootstrap was interrupted. It accepts a bootstrap. */
  | 'stopped';

export interface EtcdState {
  phase: EtcdPhase;
  /** Whether the machine is a member, or is about to become one. Undefined: it does not show that, so it may have data. */
  hasData: boolean | undefined;
  /** Talos' words, which continue the sentence "etcd is". */
  reported: string;
}

/** The state of etcd on a configured control plane, with any release of Talos. @throws if the machine does not answer. */
export async function readEtcdState(talos: EtcdStateReader, address: string): Promise<EtcdState> {
  const read = isTalosAtLeast(await talos.version(address), 15) ? fromMembership : fromService;
  return read(talos, address);
}

/** Talos 1.15 lists the service only once it starts it. A missing service proves nothing, because the disk may not be mounted. */
async function fromMembership(talos: EtcdStateReader, address: string): Promise<EtcdState> {
  const [status = {}] = await talos.specs(address, 'etcdmembershipstatuses');
  const { phase = 'preparing', memberID, error } = status as { phase?: string; memberID?: string; error?: string };
  const reported = error ? `${phase}: ${error}` : phase;
  switch (phase) {
    case 'joining':
      // Talos has not yet deleted the data of an interrupted learner, or found out that it was promoted.
      if (memberID) return { phase: 'preparing', hasData: true, reported };
      return { phase: error?.startsWith('failed to recover') ? 'failed' : 'joining', hasData: false, reported };
    case 'learner':
    case 'member': {
      const service = await talos.serviceState(address, 'etcd').catch(messageOf);
      const isRunning = service.startsWith('Running');
      return { phase: isRunning ? 'running' : 'preparing', hasData: true, reported: `${service} (${reported})` };
    }
    case 'leaving':
      return { phase: 'preparing', hasData: true, reported };
    case 'left':
      return { phase: 'left', hasData: false, reported: 'stopped until the next boot, because its member has left' };
    default:
      return { phase: 'preparing', hasData: undefined, reported };
  }
}

const SERVICE_PHASES: Record<string, EtcdPhase> = { Preparing: 'joining', Failed: 'failed', Finished: 'stopped' };

async function fromService(talos: EtcdStateReader, address: string): Promise<EtcdState> {
  const reported = await talos.serviceState(address, 'etcd');
  if (reported.startsWith('Running')) return { phase: 'running', hasData: true, reported };
  // Before its volume is mounted, the directory is missing on every machine.
  if (/^(Initialized|Starting|Waiting.*\bvolume)/.test(reported))
    return { phase: 'preparing', hasData: undefined, reported };
  const hasData = await talos.usedBytes(address, DATA).then(
    () => true,
    (error: unknown) => (messageOf(error).includes(`${DATA}: no such file or directory`) ? false : undefined),
  );
  return { phase: SERVICE_PHASES[reported.replace(/:.*/s, '')] ?? 'preparing', hasData, reported };
}

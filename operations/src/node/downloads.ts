import type { NodeMachine } from '../clients/ownMachine.js';
import { TalosError, type Talos } from '../clients/talos.js';
import { UnexpectedOutput } from '../clients/talosOutput.js';
import { type TalosWriter, writeTo } from '../clients/talosWrites.js';
import type { StepContext } from '../runtime/contract/contract.js';
import { OVER, until, type RemainingWork, type PollResult } from '../runtime/time/waiting.js';
import { retry } from '../runtime/time/retry.js';
import { MIB } from '../runtime/sizes.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';

const refusal = refusalsAbout('node');

/** The store shrinks when an image is unpacked, but also when a download starts again, which may repeat for ever. */
const MOST_RESTARTS = 12;
/** Seconds. Nothing grows while a slow disk unpacks an image. */
const LONGEST_STANDSTILL = 900;
const LONGEST_PULL = 24 * 3600;
/** Milliseconds. */
const LOOK_EVERY = 10_000;
/**
 * The registry was connected, but then did not respond, or went away. The image factory does not respond while it
 * builds an image.
 */
const INTERRUPTED = /timeout|deadline exceeded|EOF|reset by peer|stream error|status\b.* (50[234]|524)\b/i;
/** The node has no connection to the registry, or Talos has already repeated the pull, as it does before 1.14. */
const LASTING = /dial (tcp|udp)|error\(s\) occurred/;

/** The parts of a step that reach its machine. */
interface Machine {
  node: NodeMachine;
  session: { talos: Pick<Talos, 'downloadedBytes'> & TalosWriter<'pullImage'> };
  ctx: Pick<StepContext, 'clock' | 'signal'>;
}

/** Pulls an image for as long as the download advances. Returns early after Ctrl-C. @throws TalosError, Refusal. */
export async function pullImage(machine: Machine, image: string, namespace = 'system'): Promise<void> {
  const { node, session, ctx } = machine;
  const over = new AbortController();
  const downloads = new Downloads(machine, LONGEST_STANDSTILL);
  let interruption = '';
  const pull = (): Promise<void> =>
    retry(() => writeTo({ talos: session.talos, node }, 'pullImage', image, namespace, LONGEST_PULL, over.signal), {
      attempts: Infinity,
      ifError: (error) => {
        if (isInterrupted(error)) interruption = ` Its last attempt failed (${error.message}).`;
        return isInterrupted(error);
      },
      pause: { clock: ctx.clock, ms: LOOK_EVERY, signal: over.signal },
    });
  const watched = until<never>({
    clock: ctx.clock,
    signal: AbortSignal.any([ctx.signal, over.signal]),
    timeout: LONGEST_STANDSTILL * 1000,
    every: LOOK_EVERY,
    look: () => downloads.with({ waiting: image }),
    onTimeout: () => {
      const message = `${node.name} has downloaded nothing of ${image} for ${LONGEST_STANDSTILL / 60} minutes.${interruption}`;
      const fix = `find out why: talosctl -n ${node.address} logs machined`;
      throw refusal('step-timed-out', { ...aboutNode(node.name), message, remedy: { fix } });
    },
  });
  try {
    await Promise.race([pull(), watched]);
  } catch (error) {
    if (!ctx.signal.aborted) throw error;
  } finally {
    over.abort(OVER);
  }
}

function isInterrupted(error: unknown): error is TalosError {
  if (!(error instanceof TalosError) || error.trouble !== 'other') return false;
  return INTERRUPTED.test(error.message) && !LASTING.test(error.message);
}

/** Measures the images that a machine downloads. On a slow line, nothing else about it changes for many minutes. */
export class Downloads {
  private last: number | undefined;
  private total = 0;
  private restarts = 0;
  private due: number;
  private isGrowing = false;

  /** @param timeout seconds of the wait. Most waits are short, so the machine is asked only after a quarter of them. */
  constructor(
    private readonly step: Machine,
    private readonly timeout: number,
  ) {
    this.due = step.ctx.clock.elapsed() + (timeout * 1000) / 4;
  }

  /** A wait continues while this number falls. The total is not known, so it is minus the MiB that have arrived. */
  async left(): Promise<RemainingWork> {
    const { clock } = this.step.ctx;
    if (clock.elapsed() >= this.due) {
      await this.measure();
      this.due = clock.elapsed() + (this.timeout * 1000) / 10;
    }
    return { images: -Math.floor(this.total / MIB) };
  }

  /** Adds the downloads to the result of a check. */
  async with<T>(found: PollResult<T>): Promise<PollResult<T>> {
    if ('done' in found) return found;
    const left = { ...found.left, ...(await this.left()) };
    return { ...found, waiting: this.isGrowing ? `${found.waiting}; it is downloading images` : found.waiting, left };
  }

  private async measure(): Promise<void> {
    this.isGrowing = false;
    try {
      const bytes = await this.step.session.talos.downloadedBytes(this.step.node.address);
      const added = bytes - (this.last ?? bytes);
      this.last = bytes;
      if (added < 0) this.restarts += 1;
      this.isGrowing = added > 0 && this.restarts <= MOST_RESTARTS;
      if (this.isGrowing) this.total += added;
    } catch (error) {
      if (!(error instanceof TalosError || error instanceof UnexpectedOutput)) throw error;
    }
  }
}

import { TalosError } from '../clients/talos.js';
import { UnexpectedOutput } from '../clients/talosOutput.js';
import type { Step } from '../step/step.js';
import type { Left, Look } from '../runtime/waiting.js';

const MIB = 2 ** 20;
/** The store shrinks when an image is unpacked, but also when a download starts again, which may repeat for ever. */
const MOST_RESTARTS = 12;

/** Measures the images that a machine downloads. On a slow line, nothing else about it changes for many minutes. */
export class Downloads {
  private last: number | undefined;
  private total = 0;
  private restarts = 0;
  private due: number;
  private isGrowing = false;

  /** @param timeout seconds of the wait. Most waits are short, so the machine is asked only after a quarter of them. */
  constructor(
    private readonly step: Step,
    private readonly timeout: number,
  ) {
    this.due = step.ctx.clock.elapsed() + (timeout * 1000) / 4;
  }

  /** The size of the images is not known, so the distance is negative. */
  async left(): Promise<Left> {
    const { clock } = this.step.ctx;
    if (clock.elapsed() >= this.due) {
      await this.measure();
      this.due = clock.elapsed() + (this.timeout * 1000) / 10;
    }
    return { images: -Math.floor(this.total / MIB) };
  }

  /** Adds the downloads to the result of a check. */
  async with<T>(found: Look<T>): Promise<Look<T>> {
    if ('done' in found) return found;
    const left = { ...found.left, ...(await this.left()) };
    return { waiting: this.isGrowing ? `${found.waiting}; it is downloading images` : found.waiting, left };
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

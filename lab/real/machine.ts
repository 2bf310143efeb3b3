import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Hardware, VirtualDisk } from '../world/world.js';
import type { Boot } from './boot.js';
import { folderOf } from './disks.js';

/** A VM with real Talos, from power on to power off. */
export class RealMachine {
  /** Resolves when all its processes have ended. */
  readonly off: Promise<void>;
  private readonly power = new AbortController();
  private boot: Boot | undefined;
  private halting = false;

  constructor(
    readonly hardware: Hardware,
    readonly disk: VirtualDisk,
    start: () => Promise<Boot>,
  ) {
    this.off = this.run(start);
  }

  get address(): string {
    return this.hardware.ipConfigs[0]?.address.split('/')[0] ?? '';
  }

  get poweredOn(): boolean {
    return !this.power.signal.aborted;
  }

  /** Its machine configuration, with secrets. */
  configuration(): string | undefined {
    const file = join(folderOf(this.disk), 'system/state/config.yaml');
    return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  }

  cutPower(): void {
    this.power.abort();
  }

  shutDown(): void {
    this.halting = true;
    if (this.boot) this.boot.askToShutDown();
    else this.cutPower();
  }

  reboot(): void {
    this.boot?.askToShutDown();
  }

  async reset(): Promise<void> {
    await this.boot?.cutPower();
  }

  /** As a kernel would, this starts Talos again whenever it ends unasked. */
  private async run(start: () => Promise<Boot>): Promise<void> {
    const cut = once(this.power.signal, 'abort');
    while (this.poweredOn && !this.halting) {
      const boot = await start();
      const startedAt = Date.now();
      this.boot = boot;
      await Promise.race([boot.ended, cut]);
      this.boot = undefined;
      const failed = this.poweredOn && !this.halting && Date.now() - startedAt < SHORTEST_BOOT;
      await boot.cutPower();
      if (failed) throw new Error('Talos ended right after its start');
    }
  }
}

/** Milliseconds. A boot that ends sooner would do so again. */
const SHORTEST_BOOT = 2_000;

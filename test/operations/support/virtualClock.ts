import { START, VirtualClock as SimulatedClock } from '../../simulation/clock';

const FILE_REQUEST = /^(FSReq|CloseReq|FileHandle)/;

/** The simulation's clock, for tests that also use real files and sockets. `elapsed()` starts at 0. */
export class VirtualClock extends SimulatedClock {
  override elapsed(): number {
    return this.now() - START;
  }

  override run<T>(promise: Promise<T>, limit = Infinity): Promise<T> {
    return super.run(promise, limit);
  }

  /** Lets `ms` pass. */
  async pass(ms: number): Promise<void> {
    await this.run(this.delay(ms));
  }

  protected override readonly noWorkLeft = async (isSettled: () => boolean): Promise<void> => {
    for (let turn = 0, quiet = 0; turn < 20_000 && quiet < 4 && !isSettled(); turn++) {
      await new Promise((resolve) => setImmediate(resolve));
      quiet = this.hasTimers() ? quiet + 1 : 0;
      // On a busy machine, a file may take any number of turns.
      if (process.getActiveResourcesInfo().some((kind) => FILE_REQUEST.test(kind))) [turn, quiet] = [0, 0];
    }
  };
}

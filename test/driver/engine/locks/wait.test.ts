import assert from 'node:assert/strict';
import { ExitCode } from '../../../../driver/run/exit';
import type { LockOwnerState } from '../../../../driver/engine/locks/owner';
import type { StackLock } from '../../../../driver/engine/locks/store';
import { waitForFreeLock } from '../../../../driver/engine/locks/wait';
import { VirtualClock } from '../../../operations/support/virtualClock';

type Held = StackLock & { state: LockOwnerState };

function lock(id: string, state: LockOwnerState): Held {
  return { id, user: 'ops', host: 'desk', pid: 7, since: new Date('2026-11-21T15:00:00Z'), state };
}

/** A stack whose locks change at the given seconds. */
class Scene {
  readonly clock = new VirtualClock();
  readonly reports: string[] = [];
  readonly removed: string[] = [];
  private readonly start = this.clock.now();

  constructor(private readonly timeline: [second: number, locks: Held[]][]) {}

  get seconds(): number {
    return (this.clock.now() - this.start) / 1000;
  }

  wait(timeoutSeconds: number, signal = new AbortController().signal): Promise<void> {
    return this.clock.run(
      waitForFreeLock({
        store: {
          list: () => Promise.resolve(this.now().filter(({ id }) => !this.removed.includes(id))),
          remove: ({ id }) => {
            this.removed.push(id);
            return Promise.resolve();
          },
        },
        clock: this.clock,
        signal,
        timeout: timeoutSeconds * 1000,
        report: (what) => this.reports.push(what),
        ownership: ({ id }) => this.now().find((held) => held.id === id)?.state ?? 'gone',
      }),
    );
  }

  private now(): Held[] {
    return this.timeline.findLast(([second]) => this.seconds >= second)?.[1] ?? [];
  }
}

const refused = (message: RegExp): object => ({ exitCode: ExitCode.held, message });

describe("waiting for the stack's lock", () => {
  it('continues at once when no run holds it', async () => {
    const scene = new Scene([[0, []]]);
    await scene.wait(300);
    assert.equal(scene.seconds, 0);
  });

  it('clears the lock of a dead run at once, and reports its owner and age', async () => {
    const scene = new Scene([[0, [lock('a', 'gone')]]]);
    await scene.wait(300);
    assert.deepEqual(scene.removed, ['a']);
    assert.match(scene.reports.join(), /cleared .*ops@desk \(pid 7\).*2026-11-21T15:00:00.000Z/);
    assert.equal(scene.seconds, 0);
  });

  for (const state of ['at work', 'elsewhere'] as const)
    it(`gives up on an owner that is ${state} after the lock timeout, names it, and removes nothing`, async () => {
      const scene = new Scene([[0, [lock('a', state)]]]);
      await assert.rejects(scene.wait(300), refused(/ops@desk \(pid 7\).* 300 s.*prox-ops unlock/));
      assert.deepEqual(scene.removed, []);
      assert.ok(scene.seconds >= 300 && scene.seconds < 303, String(scene.seconds));
      assert.equal(scene.reports.length, 1);
    });

  it('refuses at once with a timeout of 0', async () => {
    const scene = new Scene([[0, [lock('a', 'at work')]]]);
    await assert.rejects(scene.wait(0), refused(/held by ops@desk/));
    assert.equal(scene.seconds, 0);
  });

  it('continues once the lock was released and stayed free for a while', async () => {
    const scene = new Scene([
      [0, [lock('a', 'elsewhere')]],
      [20, []],
    ]);
    await scene.wait(300);
    assert.ok(scene.seconds >= 35 && scene.seconds < 40, String(scene.seconds));
  });

  it('does not start between two nodes of a rollout, which takes the lock again', async () => {
    const scene = new Scene([
      [0, [lock('a', 'at work')]],
      [20, []],
      [24, [lock('b', 'at work')]],
    ]);
    await assert.rejects(scene.wait(300), refused(/took it again/));
    assert.ok(scene.seconds < 28, String(scene.seconds));
  });

  it("waits longer than the timeout for a killed run's engine", async () => {
    const scene = new Scene([
      [0, [lock('a', 'orphaned')]],
      [900, []],
    ]);
    await scene.wait(10);
    assert.ok(scene.seconds >= 900 && scene.seconds < 902, String(scene.seconds));
    assert.deepEqual(scene.removed, []);
  });

  it('can be interrupted', async () => {
    const scene = new Scene([[0, [lock('a', 'at work')]]]);
    await assert.rejects(scene.wait(300, AbortSignal.abort()), { exitCode: ExitCode.interrupted });
  });
});

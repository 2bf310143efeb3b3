import assert from 'node:assert/strict';
import { Faults, type Event } from './faults';
import type { RollRequest } from './request';
import { SimulatedSite, type Run } from './site';

const HOUR = 3_600_000;

/** A simulated site for a test that runs commands itself, and looks at each result. */
export class Scenario extends SimulatedSite {
  readonly faults: Faults;

  private constructor(request: RollRequest, events: Event[]) {
    super(request);
    this.world.story = [];
    this.faults = new Faults(this, events);
  }

  static async start(request: RollRequest, ...events: Event[]): Promise<Scenario> {
    const site = new Scenario(request, events);
    await site.settle();
    return site;
  }

  get story(): string {
    return this.world.story?.join('\n') ?? '';
  }

  /** Also asserts that no safety rule was broken. @param exitCode or the message of an error that ends the command. */
  async expect(exitCode: number | 'killed' | RegExp, { result, process }: Run): Promise<void> {
    const found = await this.world.clock.run(Promise.race([result, process.ended.then(() => 'killed')]), 48 * HOUR);
    if (exitCode instanceof RegExp) assert.match(found, exitCode, this.story);
    else assert.equal(found, exitCode === 'killed' ? exitCode : `exit code ${exitCode}`, this.story);
    assert.deepEqual(this.world.truth.violations, [], this.story);
  }

  assertHealthy(): void {
    assert.deepEqual(this.unhealthy(), [], this.story);
  }

  /** Ends all faults. The same command must then succeed. */
  async assertRecovers(): Promise<void> {
    this.faults.end();
    await this.settle();
    await this.expect(0, this.change());
    this.assertHealthy();
  }

  /** How the last change of the node ended. */
  outcomeOf(node: string): string | undefined {
    return this.events
      .flatMap((event) => (event.type === 'node.finished' && event.node === node ? event.outcome : []))
      .at(-1);
  }

  phasesOf(node: string): string[] {
    return this.events.flatMap((event) => (event.type === 'phase.started' && event.node === node ? event.phase : []));
  }

  private settle(): Promise<void> {
    return this.world.clock.run(this.world.clock.delay(HOUR / 4), HOUR);
  }
}

import { Faults } from './faults';
import type { Schedule } from './schedule';
import { SimulatedSite, type Run } from './site';
import { Stuck } from './clock';

const HOUR = 3_600_000;
const DONE = 'exit code 0';
const BLOCKED = 'exit code 2';
/** Milliseconds until all pods of a new cluster run. */
const PODS_START = 10_000;
/** After the faults have ended, the command must succeed within this many attempts. */
const ATTEMPTS = 4;

export interface Outcome {
  violations: string[];
  /** What happened, line by line; empty unless it was asked for. */
  story: string[];
}

/** Runs the schedule, then the same command again without faults, until the cluster is healthy. */
export async function simulate({ events, ...request }: Schedule, withStory = false): Promise<Outcome> {
  const site = new SimulatedSite(request);
  const { world } = site;
  if (withStory) world.story = [];
  const { truth } = world;
  const faults = new Faults(site, events);
  const ended = async (run: Run): Promise<string> =>
    world.clock.run(Promise.race([run.result, run.process.ended.then(() => 'killed')]), 48 * HOUR);
  try {
    do await world.clock.run(world.clock.delay(PODS_START), HOUR);
    while (world.machines.storage.some((storage) => storage.incomplete().length > 0));
    let result = await ended(site.change());
    if (result !== DONE) result = await ended(site.change());
    faults.end();
    for (const other of site.others) await ended(other);
    if (result !== DONE || site.unhealthy().length > 0) await converge(site, ended);
  } catch (error) {
    if (error instanceof Error && !(error instanceof Stuck)) world.tell(String(error.stack));
    truth.violate(error instanceof Error ? error.message : String(error));
  }
  return { violations: truth.violations, story: world.story ?? [] };
}

async function converge(site: SimulatedSite, ended: (run: Run) => Promise<string>): Promise<void> {
  const { world } = site;
  world.tell('--- the faults have ended');
  for (let attempt = 1; ; attempt++) {
    await world.clock.run(world.clock.delay(HOUR / 4), HOUR);
    const result = await ended(site.change());
    const wrong = [...(result === DONE ? [] : [result]), ...site.unhealthy()];
    if (wrong.length === 0) return;
    if (site.wasReady && result !== DONE)
      world.truth.violate(`the plan was ready and no fault followed, but the rollout ended with ${result}`);
    if (result === BLOCKED) site.clearRollbacks();
    if (result.includes('prox-ops unlock')) site.unlock();
    if (/Next: (run )?npx prox-ops abort/.test(site.message)) await ended(site.abort());
    if (attempt === ATTEMPTS) return world.truth.violate(`the cluster does not recover: ${wrong.join('; ')}`);
  }
}

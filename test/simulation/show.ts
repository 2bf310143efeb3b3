import { setTimeout as sleep } from 'node:timers/promises';
import type { LoggedEvent, RunLog } from '../../driver/run/runLog';
import { liveView, plainView } from '../../driver/show/live';
import { closingText } from '../../driver/show/report/table';
import { say } from '../../tools/print';
import { product } from './product';
import { Scenario } from './scenario';
import { rollWith } from './flags';

/* One simulated rollout, shown as `prox-ops roll` shows it. `npm start` runs this while it prepares its tools. */

const { planText } = product('build/driver/show/planView');

const NODES = ['c1', 'c2', 'c3', 'w1', 'w2', 'w3', 'w4'];
/** Milliseconds of simulated time that pass in one step. */
const STEP = 5_000;
/** Real milliseconds between two steps in a terminal, so that a person can follow them. */
const PAUSE = 250;

async function show(): Promise<void> {
  const site = await Scenario.start({ nodes: NODES });
  const { clock } = site.world;
  // The live view counts the seconds of a step with it.
  Date.now = () => clock.now();

  const listeners: ((event: LoggedEvent) => void)[] = [];
  const log = { listen: (listener) => void listeners.push(listener) } as RunLog;
  const isLive = process.stdout.isTTY && process.env['TERM'] !== 'dumb';
  const view = (isLive ? liveView : plainView)(log, process.stdout);
  site.onEvent = (event) => {
    event.at = new Date(clock.now()).toISOString();
    // The first run corrects the Proxmox endpoint in the simulated state, which would only confuse a reader.
    if (event.type !== 'run.reconciled') for (const listener of listeners) listener(event);
  };

  const run = site.run('laptop', 'roll', async (options) => {
    const exitCode = await rollWith(options, {
      confirm: (plan) => view.aside(() => Promise.resolve(say(`${planText(plan)}\n`))).then(() => true),
    });
    return `exit code ${exitCode}`;
  });
  while (!site.events.some(({ type }) => type === 'run.finished')) {
    await clock.run(Promise.race([run.result, clock.delay(STEP)]), STEP);
    await sleep(isLive ? PAUSE : 0);
  }
  view.close();
  await site.expect(0, run);
  say(closingText(site.events, { log: 'none, because this was a simulation' }));
}

// The demo has ended, for example by a signal that only it has got.
process.on('disconnect', () => process.exit(1));
void show().then(() => process.exit(0));

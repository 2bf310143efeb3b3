import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { printProgress, type ToolEvent, type ToolReporter } from '../../tools/index.js';
import { type Output, say } from '../../tools/print.js';
import { projectDirectory } from './context.js';

/** Where the preparation of the tools says what it does. */
export interface PreparationReporter {
  progress: ToolReporter;
  report: (line: string) => void;
  /** For a line about work that takes long. */
  reportWork: (line: string) => void;
}

const BEFORE = `The tools of the demo are being prepared, which happens only once. Meanwhile, here is a SIMULATION.
The real code of prox-ops upgrades a cluster that exists only in memory, in simulated time. It changes no machine.`;
const AFTER = 'That was a simulation. The real demo follows when its tools are ready.';
const FAILED = 'The simulation has failed. The real demo does not need it, and follows when its tools are ready.';

/**
 * Runs `prepare`. As soon as that has long work to do, a simulated rollout gets the screen, and the lines of the
 * preparation are held back until its end.
 */
export async function withSimulation<T>(
  prepare: (reporter: PreparationReporter) => Promise<T>,
  simulate = simulatedRollout,
  screen: Output = process.stderr,
): Promise<T> {
  let simulation: Promise<void> | undefined;
  let held: string[] | undefined;

  async function show(): Promise<void> {
    // A terminal may have the unfinished line of a download.
    if (screen.isTTY) screen.write('\r\u001B[K');
    say(`\n${BEFORE}\n\n`, screen);
    held = [];
    const hasSucceeded = await simulate().catch(() => false);
    say(`\n${hasSucceeded ? AFTER : FAILED}\n\n`, screen);
    screen.write(held.join(''));
    held = undefined;
  }

  const output = Object.create(screen) as Output;
  output.write = (text) => (held ? held.push(text) : screen.write(text));
  const print = printProgress(output);
  try {
    return await prepare({
      progress: (event) => {
        if (isLongWork(event)) simulation ??= show();
        print(event);
      },
      report: (line) => say(line, output),
      reportWork: (line) => {
        simulation ??= show();
        say(line, output);
      },
    });
  } finally {
    await simulation;
  }
}

/** A download counts when its data arrives: without a network, every start tries one before it takes what it has. */
function isLongWork(event: ToolEvent): boolean {
  return event.kind === 'builds' || (event.kind === 'phase' && (event.phase === 'waiting' || / MB/.test(event.detail)));
}

/** The lab does not import the product, so this is a process. It ends with this one. @returns whether it succeeded. */
async function simulatedRollout(): Promise<boolean> {
  const cwd = projectDirectory();
  const child = fork(join(cwd, 'test', 'simulation', 'show.ts'), { cwd, execArgv: ['--require', 'tsx/cjs'] });
  const [code] = (await once(child, 'exit')) as [number | null];
  return code === 0;
}

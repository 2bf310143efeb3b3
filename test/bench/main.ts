import { away } from './away';
import { awayReal } from './awayReal';
import { backup } from './backup';
import { checkout } from './checkout';
import { drain } from './drain';
import { driver } from './driver';
import { firstStart } from './firstStart';
import { plaintext } from './plaintext';
import { rollout } from './rollout';
import { scale } from './scale/scale';
import { furtherNode, pending, sysctl } from './smallChange';
import { storage } from './storage';

/** The topics of `npm run bench [TOPIC...]`. `TOPIC/PART` runs only that part of a topic that has parts. */
const TOPICS: Record<string, (parts: string[]) => Promise<string>> = {
  scale,
  pending,
  sysctl,
  'further-node': furtherNode,
  away,
  'away-real': awayReal,
  rollout,
  'first-start': firstStart,
  checkout,
  plaintext,
  drain,
  driver,
  storage,
  backup,
};

async function main(names: string[]): Promise<void> {
  const paths = names.map((name) => name.split('/'));
  const asked = paths.map(([topic = '']) => topic);
  const unknown = asked.filter((topic) => !(topic in TOPICS));
  if (unknown.length > 0)
    throw new Error(`unknown topic ${unknown.join(', ')}; expected one of ${Object.keys(TOPICS).join(', ')}`);
  for (const [topic, run] of Object.entries(TOPICS)) {
    if (asked.length > 0 && !asked.includes(topic)) continue;
    const parts = paths.flatMap(([first, ...rest]) => (first === topic ? rest : []));
    process.stdout.write(`\n== ${topic}\n${await run(parts)}\n`);
  }
}

/** Exits once all output is written, also if a failed topic has left a server running. */
function end(code: number): void {
  process.stdout.write('', () => {
    process.exit(code);
  });
}

main(process.argv.slice(2)).then(
  () => {
    end(0);
  },
  (error: unknown) => {
    process.stderr.write(`bench: ${error instanceof Error ? error.message : String(error)}\n`);
    end(1);
  },
);

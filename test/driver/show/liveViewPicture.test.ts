import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunEvent } from '../../../driver/run/events';
import type { Phase } from '../../../driver/run/phases';
import { Picture } from '../../../driver/show/picture';
import { nodesOf, START, started, timed } from '../../support/events';
import { REPOSITORY } from '../../support/stack-files';
import { terminalSvg } from '../../support/terminal-svg';

const PAGE = join(REPOSITORY, 'docs/live-view.svg');
const COLUMNS = 96;
const SECOND = 1000;
/** Durations of the finished nodes, in seconds. */
const FINISHED = [312, 298, 305, 341, 327];

describe('docs/live-view.svg', () => {
  const { env } = process;
  before(() => (process.env = { FORCE_COLOR: '1' }));
  after(() => (process.env = env));

  it('matches the current live view', () => {
    const svg = terminalSvg('prox-ops roll, replacing node 6 of 15', `$ npx prox-ops roll\n${liveView()}`, COLUMNS);
    if (process.env.PROX_OPS_WRITE_DOCS === '1') writeFileSync(PAGE, svg);
    else assert.equal(readFileSync(PAGE, 'utf8'), svg, 'out of date, run: npm run docs picture');
  });
});

/** A rollout of 15 nodes that moves the replicas of the sixth node. */
function liveView(): string {
  const nodes = nodesOf(15);
  const events: [number, RunEvent][] = [
    [0, { ...started(nodes), stack: 'prod' } as RunEvent],
    [0, { type: 'prepare.started', resources: 8 }],
    [164 * SECOND, { type: 'prepare.finished', ms: 164 * SECOND }],
  ];
  let clock = 164 * SECOND;
  const begin = (index: number) => {
    const { name: node = '', from, to = '' } = nodes[index] ?? {};
    events.push([clock, { type: 'node.started', node, index, of: nodes.length, from, to }]);
    return node;
  };
  for (const [index, seconds] of FINISHED.entries()) {
    const node = begin(index);
    clock += seconds * SECOND;
    events.push([clock, { type: 'node.finished', node, outcome: 'replaced', ms: seconds * SECOND }]);
  }
  const node = begin(FINISHED.length);
  const phase: Phase = 'evacuate';
  const message = 'evacuate: 2 replicas to move: 65 % of 118 GiB done (pvc-immich, pvc-mail)';
  events.push([clock + 41 * SECOND, { type: 'phase.started', node, phase }]);
  events.push([clock + 95 * SECOND, { type: 'progress', node, step: phase, message }]);
  const picture = new Picture();
  for (const event of timed(...events)) picture.add(event);
  return picture.text({ columns: COLUMNS, rows: 30 }, START + clock + 98 * SECOND);
}

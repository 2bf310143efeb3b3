import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { recordedEvent } from '../../../../driver/run/events';
import { reportOf } from '../../../../driver/run/runReport';
import { htmlReport } from '../../../../driver/show/report/html';
import { STYLE } from '../../../../driver/show/report/htmlStyle';
import { REPOSITORY } from '../../../support/stack-files';

const PAGE = join(REPOSITORY, 'docs/report.svg');
/** The event log of the rollout in test/transcripts/settings.txt. */
const LOG = join(REPOSITORY, 'test/fixtures/more-memory.jsonl');

describe('docs/report.svg', () => {
  it('is the top of the current HTML report', () => {
    const lines = readFileSync(LOG, 'utf8').trim().split('\n');
    const events = lines.map((line) => recordedEvent.parse(JSON.parse(line)));
    const [top] = /<main>[^]*?<\/ul>/.exec(htmlReport(reportOf(events), events))!;
    const svg = `<svg xmlns="http://www.w3.org/2000/svg" width="900" height="640" viewBox="0 0 900 640">
<foreignObject width="900" height="640"><body xmlns="http://www.w3.org/1999/xhtml" style="height:638px;border:1px solid #888;border-radius:8px;background:Canvas">
<style>${STYLE}</style>
${top}</main></body></foreignObject></svg>
`;
    if (process.env.PROX_OPS_WRITE_DOCS === '1') writeFileSync(PAGE, svg);
    else assert.equal(readFileSync(PAGE, 'utf8'), svg, 'out of date, run: npm run docs picture');
  });
});

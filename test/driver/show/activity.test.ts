import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { doing } from '../../../driver/run/activity';
import { reportActivity } from '../../../driver/show/activity';
import { Picture } from '../../../driver/show/picture';

describe('what a slow command shows', () => {
  let now: number;
  let end: () => void;

  function start(isTTY: boolean) {
    const stream = () => ({
      isTTY,
      text: '',
      get bytesWritten(): number {
        return this.text.length;
      },
      write(text: string): void {
        this.text += text;
      },
    });
    const streams = { stdout: stream(), stderr: stream() };
    end = reportActivity('Running the health checks', streams, () => now);
    return streams;
  }

  function pass(ms: number): void {
    now += ms;
    mock.timers.tick(ms);
  }

  beforeEach(() => {
    now = 0;
    mock.timers.enable({ apis: ['setInterval'] });
  });
  afterEach(() => {
    end();
    mock.timers.reset();
  });

  it('is its work, once and within two seconds, on a terminal that is still blank', () => {
    const { stdout, stderr } = start(true);
    pass(1000);
    assert.equal(stderr.text, '');
    pass(1000);
    assert.equal(stderr.text, 'Running the health checks …\n');
    pass(60_000);
    assert.deepEqual([stdout.text, stderr.text], ['', 'Running the health checks …\n']);
  });

  it('does not interrupt a question', () => {
    const { stdout, stderr } = start(true);
    stdout.write("Type 'yes': ");
    pass(60_000);
    assert.equal(stderr.text, '');
  });

  it('is each long step, also in a log', async () => {
    const { stderr } = start(false);
    pass(2000);
    for (const step of ['Previewing', 'Comparing']) await doing(step, () => Promise.resolve(pass(5000)));
    pass(5000);
    assert.equal(stderr.text, 'Previewing …\nComparing …\n');
  });

  it('is a line of the live view', () => {
    assert.match(new Picture().text({ columns: 80, rows: 24, activity: 'Previewing' }), /Previewing/);
  });
});

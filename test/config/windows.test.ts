import assert from 'node:assert/strict';
import { nextWindow, type MaintenanceWindow } from '../../config/releases/windows';

const HOUR = 3600;
const SUNDAY = { cron: '0 2 * * SUN', duration: 4 * HOUR, timeZone: 'Europe/Berlin' };
const at = (time: string, ...windows: MaintenanceWindow[]) => nextWindow(windows, Date.parse(time));

describe('maintenance windows', () => {
  it('opens at the local time, and is closed again at its end', () => {
    assert.deepEqual(at('2026-11-22T00:59:59.999Z', SUNDAY), {
      start: '2026-11-22T01:00:00.000Z',
      end: '2026-11-22T05:00:00.000Z',
      open: false,
      text: 'Next maintenance window: Sun 2026-11-22 02:00 to 06:00 (Europe/Berlin).',
    });
    assert.equal(at('2026-11-22T01:00:00Z', SUNDAY)?.open, true);
    assert.equal(at('2026-11-22T04:59:59.999Z', SUNDAY)?.open, true);
    assert.equal(at('2026-11-22T05:00:00Z', SUNDAY)?.start, '2026-11-29T01:00:00.000Z');
    assert.equal(at('2026-11-22T05:00:00Z'), undefined);
  });

  it('has its whole length on the nights on which the clocks change', () => {
    assert.match(at('2027-03-27T12:00:00Z', SUNDAY)?.text ?? '', /Sun 2027-03-28 03:00 to 07:00/);
    assert.match(at('2027-10-30T12:00:00Z', SUNDAY)?.text ?? '', /Sun 2027-10-31 02:00 to 05:00/);
    assert.equal(at('2027-10-31T03:59:00Z', SUNDAY)?.open, true);
    assert.equal(at('2027-10-31T04:00:00Z', SUNDAY)?.open, false);
  });

  it('joins windows that touch, also of other zones', () => {
    const before = { cron: '0 22 * * SAT', duration: 3 * HOUR, timeZone: 'UTC' };
    assert.equal(
      at('2026-11-21T23:00:00Z', SUNDAY, before)?.text,
      'A maintenance window is open: Sat 2026-11-21 22:00 to Sun 2026-11-22 05:00 (UTC).',
    );
  });

  it('follows a window that never closes for a week', () => {
    const always = at('2026-11-21T12:00:00Z', { cron: '@daily', duration: 24 * HOUR, timeZone: 'UTC' });
    assert.deepEqual([always?.open, always?.end], [true, '2026-11-28T00:00:00.000Z']);
  });
});

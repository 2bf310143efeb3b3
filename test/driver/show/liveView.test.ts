import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import type { PublishedFinding as Finding } from '@prox-ops/operations/runtime/findings/published';
import { RunLog } from '../../../driver/run/runLog';
import { liveView } from '../../../driver/show/live';
import { nodesOf, OPENED, started } from '../../support/events';
import { temporaryFolder } from '../../tools/fakes';

describe('driver/show/live', () => {
  const folder = temporaryFolder();

  /** Runs a view on a terminal of this size. @returns its output. */
  function outputFor(size: { columns: number; rows: number }, warnings: Finding[] = [], message?: string): string {
    const log = new RunLog(folder.path, 'run');
    const screen = Object.assign(new PassThrough({ encoding: 'utf8' }), size, { isTTY: true });
    const view = liveView(log, screen as unknown as NodeJS.WriteStream);
    log.emit(OPENED);
    for (let plans = 0; plans < 2; plans++) log.emit({ type: 'preflight', blockers: [], warnings, replicas: {} });
    log.emit(started(nodesOf(3)));
    if (message !== undefined) log.emit({ type: 'run.finished', outcome: 'stopped', ms: 1, exitCode: 2, message });
    view.close();
    return stripVTControlCharacters(String(screen.read()));
  }

  it('leaves a command that is wider than the terminal in one piece at the end', () => {
    const command = 'npx prox-ops roll --set rollout.acceptMissing=shop/database --stack home';
    assert.ok(outputFor({ columns: 40, rows: 30 }, [], `To continue: ${command}`).includes(`\n  ${command}\n`));
  });

  it('cuts lines to the width of the terminal', () => {
    assert.match(outputFor({ columns: 100, rows: 30 }), /· k8s-ctrl-1 {2}v1\.11\.3 -> v1\.12\.4/);
    assert.match(outputFor({ columns: 12, rows: 30 }), /· k8s-ctrl…/);
  });

  it('prints the warnings of the preflight above the picture, and only once if the run plans again', () => {
    const texts = { object: 'pod a/db-0', expected: 'a volume', found: 'an emptyDir', remedy: 'Copy it.' };
    const message = 'The drain deletes the data of a/db-0.';
    const output = outputFor({ columns: 100, rows: 30 }, [{ severity: 'warning', topic: 'pod', message, ...texts }]);
    assert.match(output, /1 warning:\n {2}! The drain deletes the data of a\/db-0\.\n {4}Copy it\.\n[^]*k8s-ctrl-1/);
    assert.equal(output.split(message).length, 2);
  });

  it('prints a hint above the picture and in full, however it is worded', () => {
    const log = new RunLog(folder.path, 'run');
    const screen = Object.assign(new PassThrough({ encoding: 'utf8' }), { columns: 30, rows: 30, isTTY: true });
    const view = liveView(log, screen as unknown as NodeJS.WriteStream);
    log.emit(OPENED);
    log.hint('w1', 'Its VM is on a bridge that does not reach this machine.');
    assert.match(String(screen.read()).replaceAll(/\s+/g, ' '), /w1: Its VM .* reach this machine\./);
    view.close();
  });

  it('assumes a usual size if the terminal reports none, such as a serial console', () => {
    assert.match(outputFor({ columns: 0, rows: 0 }), /· k8s-ctrl-1 {2}v1\.11\.3 -> v1\.12\.4/);
  });
});

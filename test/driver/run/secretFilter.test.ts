import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import type { RunEvent } from '../../../driver/run/events';
import { postFor } from '../../../driver/show/notify/bodies';
import { messageFor } from '../../../driver/show/notify/messages';
import { TARGET_KINDS } from '../../../driver/show/notify/targets';
import { htmlReport } from '../../../driver/show/report/html';
import { reportOf } from '../../../driver/run/runReport';
import { metricsText } from '../../../driver/show/report/prometheus';
import { runReportText } from '../../../driver/show/report/table';
import { RunLog } from '../../../driver/run/runLog';
import { SecretFilter } from '../../../driver/run/secretFilter';
import { Picture } from '../../../driver/show/picture';
import { eventText } from '../../../driver/show/text';
import { OPENED, started } from '../../support/events';
import { temporaryFolder } from '../../tools/fakes';

const secret = fc.string({
  unit: fc.constantFrom(...'ABCDEFGHabcdefgh0123456789+/=-_.!'),
  minLength: 24,
  maxLength: 60,
});

/** Ways to encode a secret in a text. */
const encoding = fc.constantFrom<(value: string) => string>(
  (value) => value,
  (value) => Buffer.from(value).toString('base64'),
  (value) => Buffer.from(`x${value}y`).toString('base64'),
  (value) => Buffer.from(`xy${value}z`).toString('base64url'),
  encodeURIComponent,
  (value) => value.replaceAll(/.{10}/g, '$&\n'),
  (value) => JSON.stringify({ token: value }),
  (value) => Buffer.from(value).toString('hex'),
);

/** Whether a reader could find 12 characters of the secret in the text, also after decoding it. */
function reveals(text: string, value: string): boolean {
  const views = [text, text.replaceAll(/\\n|\s/g, ''), decoded(text)];
  const parts = Array.from({ length: value.length - 11 }, (_, index) => value.slice(index, index + 12));
  const encoded = [value, `x${value}`, `xy${value}`].map((padded) =>
    Buffer.from(padded).toString('base64').slice(4, -4),
  );
  return views.some((view) => [...parts, ...encoded].some((part) => view.includes(part)));
}

function decoded(text: string): string {
  return text.replaceAll(/%([0-9A-F]{2})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
}

describe('driver/run/secretFilter', () => {
  const folder = temporaryFolder();

  it('hides the keys of a secret manifest, but not its other words', () => {
    const filter = new SecretFilter();
    filter.addText('role: controlplane\npassword: correct-horse-battery\nother: c2VjcmV0IG9mIGEgbWFuaWZlc3Q9\n');
    assert.equal(
      filter.clean('controlplane, correct-horse-battery, c2VjcmV0IG9mIGEgbWFuaWZlc3Q9'),
      'controlplane, [secret], [secret]',
    );
  });

  it('I7 removes secrets from all output of a run, also parts of them and encoded ones', async () => {
    let count = 0;
    await fc.assert(
      fc.property(secret, encoding, fc.nat(20), (value, encode, cut) => {
        const filter = new SecretFilter();
        filter.add(value);
        const message = `found ${encode(value).slice(0, encode(value).length - cut)} there`;
        count += 1;
        for (const output of outputs(folder.path, `run-${count}`, filter, message))
          assert.ok(!reveals(output, value), output);
      }),
      { numRuns: 150 },
    );
  });

  it('does not change text that is not secret', () => {
    const filter = new SecretFilter();
    filter.addToken('root@pam!ops=12345678-aaaa-bbbb-cccc-123456789012');
    filter.addUrl('https://discord.com/api/webhooks/123456789012345678/AbCdEf_GhIjKlMn-OpQr');
    const text = 'k8s-work-1 of root@pam!ops at https://discord.com, PDB web/web allows none';
    assert.equal(filter.clean(text), text);
    assert.equal(filter.clean('token root@pam!ops=12345678-aaaa-bbbb'), 'token root@pam!ops=[secret]');
  });

  it('redacts the keys of a kubeconfig, also decoded, but not its certificates', () => {
    const key =
      '-----BEGIN EC PRIVATE KEY-----\nMHcCAQEEIObviouslyNotARealKeyButLongEnough\n-----END EC PRIVATE KEY-----\n';
    const data = Buffer.from(key).toString('base64');
    const filter = new SecretFilter();
    filter.addDocument(
      `users:\n- user:\n    client-certificate-data: Y2VydGlmaWNhdGUtZGF0YQ==\n    client-key-data: ${data}\n`,
    );
    assert.equal(filter.clean(`a ${data} b`), 'a [secret] b');
    assert.equal(filter.clean('line MHcCAQEEIObviouslyNotARealKey of it'), 'line [secret] of it');
    assert.equal(filter.clean('Y2VydGlmaWNhdGUtZGF0YQ=='), 'Y2VydGlmaWNhdGUtZGF0YQ==');
  });

  it('redacts unregistered secrets of a known form', () => {
    const clean = (text: string) => new SecretFilter().clean(text);
    assert.equal(clean('Authorization: Bearer abcdefghijklmnop'), 'Authorization: Bearer [secret]');
    assert.equal(
      clean('POST https://discord.com/api/webhooks/1/x failed'),
      'POST https://discord.com/api/webhooks/[secret] failed',
    );
    assert.equal(clean('-----BEGIN PRIVATE KEY-----\nAAAA'), '[secret]');
  });
});

/** All output of a run that has this message in each event. */
function outputs(directory: string, id: string, filter: SecretFilter, message: string): string[] {
  const log = new RunLog(directory, id, filter);
  const node = 'k8s-work-1';
  const events: RunEvent[] = [
    { ...OPENED, reason: message, options: { nodes: [message] } } as RunEvent,
    started([{ name: node, role: 'worker', from: 'v1.11.3', to: 'v1.12.4' }]),
    { type: 'run.reconciled', what: message },
    { type: 'node.started', node, index: 0, of: 1, to: 'v1.12.4' },
    { type: 'progress', node, message },
    { type: 'node.signs', node, signs: [{ node, source: 'kernel', at: '', secondsAgo: 0, text: message }] },
    { type: 'rollback.started', node, from: 'a', to: 'b', why: message },
    { type: 'node.finished', node, outcome: 'unfinished', ms: 1, message },
    { type: 'notice', subject: 'discord', message },
    { type: 'run.finished', outcome: 'failed', ms: 1, exitCode: 4, message },
  ];
  const picture = new Picture();
  const shown: string[] = [];
  log.listen((event) => {
    picture.add(event);
    const text = messageFor(event, 'lab', log.events);
    shown.push(picture.text({ columns: 60, rows: 24 }), eventText(event) ?? '');
    const url = 'http://127.0.0.1/hook';
    if (text) shown.push(...TARGET_KINDS.map((kind) => JSON.stringify(postFor({ kind, url }, text, event))));
  });
  for (const event of events) log.emit(event);
  const report = reportOf(log.events);
  return [
    ...shown,
    readFileSync(log.file, 'utf8'),
    JSON.stringify(report),
    runReportText(report),
    htmlReport(report, log.events),
    metricsText(report),
  ];
}

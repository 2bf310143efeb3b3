import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { secretFile } from '../../../operations/src/clients/secretFile';
import { connect } from '../../../operations/src/clients/session';
import { realProcesses } from '../../../operations/src/runtime/processes/processes';
import { redactor } from '../../../operations/src/runtime/redact';
import { until } from '../../../operations/src/runtime/time/waiting';
import { kubeconfigOf } from '../clients/localServer';
import { VirtualClock } from '../support/virtualClock';
import { World } from '../support/world';

const SOURCE = join(__dirname, '../../../operations/src');

describe('runtime', () => {
  const children = new Set<ChildProcess>();
  afterEach(() => children.forEach((child) => child.kill('SIGKILL')));

  const script = (code: string): ChildProcess => {
    const child = spawn(process.execPath, ['--require', 'tsx/cjs', '-e', code], { stdio: ['pipe', 'pipe', 'inherit'] });
    children.add(child);
    return child;
  };
  const firstLine = (child: ChildProcess): Promise<string> =>
    new Promise((resolve) => child.stdout?.once('data', (data: Buffer) => resolve(data.toString().trim())));
  const ended = (child: ChildProcess): Promise<[number | null, string | null]> =>
    new Promise((resolve) => child.once('exit', (code, signal) => resolve([code, signal])));

  describe('a holder of the lease', () => {
    it('is alive if it is this process', () => {
      assert.equal(realProcesses.gone(realProcesses.self()), false);
      assert.equal(realProcesses.engineAlive(), true);
    });

    it('is gone if its process has ended, or if another process has its PID', async () => {
      const child = script('process.stdin.resume(); console.log("up")');
      await firstLine(child);
      const self = realProcesses.self();
      const there = { ...self, pid: child.pid ?? 0, start: '', engine: [] };
      assert.equal(realProcesses.gone(there), false);
      assert.equal(realProcesses.gone({ ...there, start: 'long ago' }), true);
      child.kill('SIGKILL');
      await ended(child);
      assert.equal(realProcesses.gone(there), true);
    });

    it('is gone if its engine has ended', () => {
      assert.equal(realProcesses.gone({ ...realProcesses.self(), engine: [{ pid: 2 ** 22, start: 'x' }] }), true);
    });

    it('may be alive if it is from another machine, container or boot', () => {
      const self = realProcesses.self();
      assert.equal(realProcesses.gone({ ...self, host: 'elsewhere' }), undefined);
      assert.equal(realProcesses.gone({ ...self, scope: 'another boot' }), undefined);
    });

    it('notices in a provider process that its engine has ended', async () => {
      const code = `const { realProcesses } = require('${SOURCE}/runtime/processes/processes');
        console.log('before ' + realProcesses.engineAlive());
        const timer = setInterval(() => { if (!realProcesses.engineAlive()) { console.log('gone'); clearInterval(timer); } }, 20);`;
      // The engine starts the provider process and is killed. The provider process keeps running.
      const engine = script(
        `const host = require('node:child_process').spawn(process.execPath, ['--require', 'tsx/cjs', '-e', ${JSON.stringify(code)}], { stdio: ['ignore', 'inherit', 'inherit'] });
         process.stdin.resume();`,
      );
      assert.equal(await firstLine(engine), 'before true');
      const next = firstLine(engine);
      engine.kill('SIGKILL');
      assert.equal(await next, 'gone');
    });
  });

  it('a provider process ends with its engine, even if it can no longer write to its pipes', async () => {
    // Like cmd/dynamic-provider of @pulumi/pulumi.
    const code = `process.on('uncaughtException', (error) => console.error(error.stack));
      const { realProcesses } = require('${SOURCE}/runtime/processes/processes');
      realProcesses.endWithEngine();
      setInterval(() => process.stdout.write('still here'), 5);`;
    // The test waits for a descriptor that only the provider process keeps open. Its other pipes end in the engine.
    const engine = script(
      `const host = require('node:child_process').spawn(process.execPath, ['--require', 'tsx/cjs', '-e', ${JSON.stringify(code)}], { stdio: ['ignore', 'pipe', 'pipe', 1] });
       host.stdout.once('data', () => console.log('runs'));
       host.stdout.resume();
       host.stderr.resume();`,
    );
    assert.equal(await firstLine(engine), 'runs');
    const { stdout } = engine;
    assert.ok(stdout);
    const closed = once(stdout.resume(), 'close');
    engine.kill('SIGKILL');
    await closed;
  });

  describe('secret files', () => {
    it('are private, and are removed with their directory', async () => {
      const file = await secretFile('talosconfig', 'secret');
      assert.equal(statSync(file.path).mode & 0o777, 0o600);
      assert.equal(statSync(join(file.path, '..')).mode & 0o777, 0o700);
      file.remove();
      assert.equal(existsSync(join(file.path, '..')), false);
      assert.equal(
        process.listenerCount('SIGTERM'),
        process.listeners('SIGTERM').filter((listener) => listener.name !== 'endBySignal').length,
      );
    });

    it('stay after a signal that the process handles', async () => {
      const child = script(
        `const { secretFile } = require('${SOURCE}/clients/secretFile');
         secretFile('x', 'secret').then((file) => {
           const timer = setTimeout(() => undefined, 10000);
           process.on('SIGINT', () => setImmediate(() => { console.log(require('fs').existsSync(file.path)); clearTimeout(timer); }));
           process.kill(process.pid, 'SIGINT');
         });`,
      );
      assert.match(await firstLine(child), /true/);
    });

    for (const [how, end] of [
      ['ended by a signal', (child: ChildProcess) => child.kill('SIGTERM')],
      ['that exits', (child: ChildProcess) => child.stdin?.end()],
    ] as const) {
      it(`of a process ${how} are removed`, async () => {
        const child = script(
          `const { secretFile } = require('${SOURCE}/clients/secretFile');
           secretFile('x', 'secret').then((file) => { console.log(file.path); process.stdin.on('end', () => process.exit(0)).resume(); });`,
        );
        const path = await firstLine(child);
        assert.ok(existsSync(path));
        const [done] = [ended(child)];
        end(child);
        const [code, signal] = await done;
        assert.ok(code === 0 || signal === 'SIGTERM');
        assert.equal(existsSync(join(path, '..')), false);
      });
    }
  });

  describe('redaction (I7)', () => {
    const access = {
      ...new World().inputs('w1').access,
      kubeconfig:
        'users:\n- user:\n    client-key-data: S3ViZUtleURhdGE9PQ==\n    token: eyJhbGciOi.abc\n  name: admin@prod\n',
      talosconfig: '{"contexts":{"a":{"key":"VGFsb3NLZXlEYXRh","ca":"x"}}}',
    };
    const redact = redactor(access);

    it('removes tokens, keys and PEM blocks', () => {
      for (const secret of [
        'root@pam!ops=12345678-aaaa-bbbb-cccc-123456789012',
        '12345678-aaaa-bbbb-cccc-123456789012',
        'S3ViZUtleURhdGE9PQ==',
        'eyJhbGciOi.abc',
        'VGFsb3NLZXlEYXRh',
      ]) {
        assert.equal(redact(`before ${secret} after`), 'before [secret] after');
      }
      assert.equal(redact('a -----BEGIN PRIVATE KEY-----\nabc\n-----END PRIVATE KEY----- b'), 'a [secret] b');
    });

    it('does not change other text', () => {
      const text = 'expected VM 8011 named w1 on pve1; admin@prod';
      assert.equal(redact(text), text);
    });
  });

  describe('waiting', () => {
    const clock = new VirtualClock();
    const signal = new AbortController().signal;

    it('reports what it waited for after the timeout', async () => {
      const look = (): Promise<{ waiting: string }> => Promise.resolve({ waiting: 'the moon' });
      const waiting = clock.run(until({ clock, signal, timeout: 10_000, every: 1_000, look }));
      await assert.rejects(waiting, { name: 'WaitTimeout', waiting: 'the moon', seconds: 10 });
    });

    it('does not time out because someone sets the clock', async () => {
      const moving = new VirtualClock();
      let ahead = 0;
      moving.after(2_000, () => (ahead = 3_600_000));
      const set = {
        now: () => moving.now() + ahead,
        elapsed: () => moving.elapsed(),
        delay: moving.delay.bind(moving),
      };
      let looks = 0;
      const look = (): Promise<{ done: number } | { waiting: string }> =>
        Promise.resolve(++looks === 10 ? { done: looks } : { waiting: 'more' });
      assert.equal(await moving.run(until({ clock: set, signal, timeout: 20_000, every: 1_000, look })), 10);
    });

    it('does not miss a change during a check', async () => {
      let change: () => void = () => undefined;
      let looks = 0;
      const look = (): Promise<{ done: number } | { waiting: string }> => {
        if (++looks === 1) change();
        return Promise.resolve(looks === 2 ? { done: looks } : { waiting: 'more' });
      };
      const watch = [(onChange: () => void) => new Promise<void>(() => void (change = onChange))];
      const start = clock.now();
      await clock.run(until({ clock, signal, timeout: 60_000, every: 30_000, look, watch }));
      assert.ok(clock.now() - start < 1_000);
    });

    it('restarts a watch that ended', async () => {
      let opened = 0;
      const watch = [() => Promise.resolve(void opened++)];
      const look = (): Promise<{ done: true } | { waiting: string }> =>
        Promise.resolve(opened >= 3 ? { done: true } : { waiting: 'watches' });
      await clock.run(until({ clock, signal, timeout: 60_000, every: 60_000, look, watch }));
    });

    it('stops when the signal is aborted', async () => {
      const stop = new AbortController();
      clock.after(500, () => stop.abort());
      const look = (): Promise<{ waiting: string }> => Promise.resolve({ waiting: 'for ever' });
      await assert.rejects(clock.run(until({ clock, signal: stop.signal, timeout: 10_000, every: 1_000, look })), {
        name: 'AbortError',
      });
    });
  });

  it('steps of one cluster share their clients', async () => {
    const { access } = new World().inputs('w1');
    const kubeconfig = kubeconfigOf('https://127.0.0.1:1');
    const clock = new VirtualClock();
    const [first, again, other] = await Promise.all([
      connect({ ...access, kubeconfig }, clock),
      connect({ ...access, kubeconfig }, clock),
      connect({ ...access, kubeconfig, clusterName: 'other' }, clock),
    ]);
    assert.equal(first, again);
    assert.notEqual(first, other);
    await assert.rejects(connect({ ...access, kubeconfig: '', controlPlanes: [] }, clock), /no control planes/);
  });
});

import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RunLog } from '../../driver/run/runLog';
import { Notifier } from '../../driver/show/notify/notifier';
import { freePorts } from '../../lab/kubernetes/ports';
import { command } from '../../lab/real/command';
import { ensurePart } from '../../lab/real/parts/cache';
import { condaPrograms } from '../../lab/real/parts/packages';
import { emptyProject } from '../driver/features/backup/sample';
import { until } from '../support/alertmanager';

describe('notifications in a real ntfy', function () {
  this.timeout(600_000);
  let server: ChildProcess | undefined;
  afterEach(async () => {
    if (server?.kill('SIGKILL')) await once(server, 'exit');
  });
  const project = emptyProject();

  it('arrive as plain text in a topic that needs a token, however long they are', async () => {
    const binary = join(await ensurePart(condaPrograms('ntfy', ['ntfy=2.21.0'], ['bin/ntfy']), () => {}), 'ntfy');
    const [port = 0] = await freePorts('127.0.0.1', 1);
    const host = `127.0.0.1:${port}`;
    const config = join(project.directory, 'server.yml');
    const settings = { 'listen-http': host, 'auth-file': `${config}.db`, 'auth-default-access': 'read-only' };
    writeFileSync(config, JSON.stringify(settings));
    const env = { ...process.env, NTFY_CONFIG_FILE: config, NTFY_PASSWORD: 'only-for-the-test' };
    server = spawn(binary, ['serve'], { env, stdio: 'ignore' });
    const poll = async () => (await fetch(`http://${host}/home/json?poll=1`)).text();
    await until('ntfy to start', () =>
      poll().then(
        () => true,
        () => false,
      ),
    );
    await command(binary, ['user', 'add', '--role=admin', 'me'], { env });
    const [token] = /tk_\w+/.exec(await command(binary, ['token', 'add', 'me'], { env })) ?? [];

    const texts = ['✗ **w1** <b>\n{{.x}} \\n', '✗"\n'.repeat(3000)];
    const notices: string[] = [];
    // One after the other, because ntfy keeps one visitor for all requests from an address.
    for (const login of [`:${token}@`, '']) {
      const log = new RunLog(project.directory, 'run');
      const target = { kind: 'ntfy', url: `http://${login}${host}/home` } as const;
      const notifier = new Notifier(log, 'home', [target], { timeout: 60_000 });
      for (const why of texts) log.emit({ type: 'rollback.started', node: 'w1', from: 'v2', to: 'v1', why });
      await notifier.close(120_000);
      notices.push(...log.events.flatMap((event) => (event.type === 'notice' ? event.message : [])));
    }

    const [short, long] = (await poll())
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    assert.deepEqual(
      [short.title, short.message, short.tags, short.content_type],
      ['home: rolling back w1, v2 -> v1', texts[0], ['warning'], undefined],
    );
    assert.deepEqual([long.message.slice(0, 6), long.attachment], ['✗"\n✗"\n', undefined]);
    assert.deepEqual(notices, Array(2).fill('The server refused the notification with HTTP 403.'));
  });
});

import { execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { freePorts } from '../../lab/kubernetes/ports';

const RELEASES = '/usr/lib/postgresql';
const NOBODY = 65534;

/** Starts Debian's PostgreSQL on loopback. Installs it if it is missing, which needs root. */
export async function startPostgres() {
  if (!existsSync(RELEASES)) {
    execFileSync('apt-get', ['update', '-qq']);
    execFileSync('apt-get', ['install', '-qq', '--yes', 'postgresql']);
  }
  const programs = join(RELEASES, readdirSync(RELEASES).at(-1)!, 'bin');
  const folder = mkdtempSync(join(tmpdir(), 'prox-ops-postgres-'));
  // It refuses to run as root.
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined;
  if (user) chownSync(folder, NOBODY, NOBODY);
  const options = { ...user, cwd: folder };
  const password = randomUUID();
  writeFileSync(join(folder, 'password'), password);
  execFileSync(join(programs, 'initdb'), ['-D', 'data', '-U', 'lab', '--pwfile=password', '-A', 'md5', '-N'], options);
  const [port] = await freePorts('127.0.0.1', 1);
  const flags = ['-D', 'data', '-h', '127.0.0.1', '-p', String(port), '-k', '', '-F'];
  const server = spawn(join(programs, 'postgres'), flags, { ...options, stdio: ['ignore', 'ignore', 'pipe'] });
  const ended = once(server, 'exit');
  await new Promise((resolve, reject) => {
    createInterface(server.stderr).on('line', (line) => line.includes('ready to accept connections') && resolve(line));
    void ended.then(() => reject(new Error('PostgreSQL has ended before it was ready')));
  });
  return {
    url: `postgres://lab:${password}@127.0.0.1:${port}/postgres?sslmode=disable`,
    password,
    stop: async () => {
      server.kill('SIGQUIT');
      await ended;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

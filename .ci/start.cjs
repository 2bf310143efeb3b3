'use strict';
// `npm start`: installs, compiles and runs the demo. A terminal shows their progress. A log gets a line whenever it has been
// silent for a while.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { constants } = require('node:os');

const SILENCE = 50_000;

const began = Date.now();
const remind = () => console.log(`Still working, for ${Math.round((Date.now() - began) / 60_000)} min so far …`);
const reminder = process.stdout.isTTY ? undefined : setInterval(remind, SILENCE).unref();
let child;

async function run(program, ...args) {
  child = spawn(program, args, { stdio: reminder ? ['inherit', 'pipe', 'pipe'] : 'inherit' });
  for (const name of ['stdout', 'stderr']) child[name]?.on('data', () => reminder.refresh()).pipe(process[name]);
  const [code, signal] = await once(child, 'close');
  return code ?? 128 + constants.signals[signal];
}

// The demo cleans up after a signal. Ctrl-C reaches it directly.
process.on('SIGINT', () => undefined);
for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));

run('npm', 'run', '--silent', 'setup')
  .then((code) => code || run('prox-ops-lab', 'demo', ...process.argv.slice(2)))
  .then((code) => (process.exitCode = code));

/*
 * Preloaded into the process that prox-ops/driver starts, in place of the command. It keeps the real connection to the script,
 * and, as the loop would, gives w1 new settings and w2 a new release.
 * It appends how it has ended to the file in ENDINGS.
 */
const { appendFileSync } = require('node:fs');
const { setImmediate } = require('node:timers');
const { callingScript } = require('../../../build/driver/run/script');
const { watchInterrupts } = require('../../../build/driver/run/interrupts');

require.cache[require.resolve('../../../driver/bin/prox-ops.js')] = { loaded: true, exports: {} };
const { signal, close } = watchInterrupts(
  () => undefined,
  () => process.exit(130),
);

async function run(script, emit, command, names) {
  const ask = (callback, argument) => (script.has(callback) ? script.ask(callback, argument, signal) : undefined);
  emit({ type: 'run.planned', nodes: names });
  const declined = await ask('confirm', 'Continue?');
  if (declined) return declined;
  emit({ type: 'run.started', command, nodes: names.map((name) => ({ name, role: 'worker' })) });
  for (const node of names) {
    const before = await ask('beforeNode', { name: node });
    if (before) return before;
    emit({ type: 'node.finished', node, outcome: command === 'roll' ? 'replaced' : 'rolled back' });
    const after = await ask('afterNode', { name: node, from: node === 'w1' ? 'v2' : 'v1', to: 'v2' });
    if (after) return after;
  }
}

setImmediate(async () => {
  const [script, command] = [callingScript(), process.argv[2]];
  const emit = (event) => script.send({ type: 'event', event });
  const names = command === 'roll' ? ['w1', 'w2'] : process.argv.slice(-1);
  const message = await run(script, emit, command, names);
  process.exitCode = message ? 130 : 0;
  emit({ type: 'run.finished', outcome: message ? 'stopped' : 'done', message });
  appendFileSync(process.env.ENDINGS, `${command} ${names.join()}: ${message ?? 'done'}\n`);
  close();
});

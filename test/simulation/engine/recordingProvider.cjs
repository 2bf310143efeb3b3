// The provider of the recorded resources. It writes down its work, and fails or kills its engine on request.
const { appendFileSync, readFileSync } = require('node:fs');
const process = require('node:process');

function engine(pid = process.ppid) {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  if (stat.includes('(pulumi)')) return pid;
  return engine(Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]));
}

async function work(kind, { name, log }) {
  appendFileSync(log, `${kind} ${name}\n`);
  const { fails, killedIn } = JSON.parse(readFileSync(`${log}.plan`, 'utf8'));
  if (fails === `${kind} ${name}`) throw new Error('failed on request');
  if (killedIn !== `${kind} ${name}`) return;
  process.kill(engine(), 'SIGKILL');
  // Only the engine would have ended this process.
  process.kill(process.pid, 'SIGKILL');
}

module.exports = () => ({
  create: async (inputs) => {
    await work('create', inputs);
    return { id: `${inputs.name}-${Date.now()}`, outs: inputs };
  },
  diff: async (_id, olds, news) => {
    const replaces = ['image', 'vm'].filter((key) => olds[key] !== news[key]);
    return { changes: replaces.length > 0, replaces, deleteBeforeReplace: true };
  },
  update: async (_id, _olds, news) => ({ outs: news }),
  delete: async (_id, props) => work('delete', props),
});

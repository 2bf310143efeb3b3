// A driver with the real engine, for fullDisk.test.ts. Its program creates `secrets`, then `vm`, then `last`.
// Argument: what happens while `vm` is created.
//   nothing
//   fill         the disk fills
//   kill-engine  the disk fills, another program takes the reserve, and the engine is killed once it has cut the state
//   kill-driver  the same, but the driver is killed
const fs = require('node:fs');
const { join } = require('node:path');
const pulumi = require('@pulumi/pulumi');
const { openStack } = require('../../../build/driver/engine/project/project');
const { endUpdates } = require('../../../build/driver/engine/pulumi/engineCommand');

const [trouble] = process.argv.slice(2);
const disk = join(process.cwd(), 'disk');
const state = join(disk, '.pulumi/stacks/demo/home.json');

const FILL = `
  const fs = require('node:fs');
  if (${trouble.startsWith('kill')}) fs.rmSync('${disk}/.pulumi/prox-ops/demo/home/recovery/reserve');
  fs.writeFileSync('${disk}/spare', Buffer.alloc(40 * 1024));
  try { for (;;) fs.appendFileSync('${disk}/filler', Buffer.alloc(4096)); } catch {}
  fs.rmSync('${disk}/spare');`;

function part(name, code, dependsOn) {
  const create = `async () => { ${code}; return { id: '${name}', outs: { text: 'x'.repeat(200000) } }; }`;
  const __provider = `exports.handler = () => ({ create: ${create} });`;
  return new pulumi.CustomResource('pulumi-nodejs:dynamic:Part', name, { __provider }, { dependsOn });
}

function isCut() {
  return !fs.readFileSync(state, 'utf8').endsWith('}');
}

async function main() {
  const directory = process.cwd();
  const stack = await openStack({ directory, stackName: 'home', stackFile: join(directory, 'Pulumi.home.yaml') }, true);
  const killing = setInterval(() => {
    if (!trouble.startsWith('kill') || !isCut()) return;
    clearInterval(killing);
    fs.writeSync(1, 'the state was cut\n');
    endUpdates();
    if (trouble === 'kill-driver') process.kill(process.pid, 'SIGKILL');
  }, 20).unref();
  const program = async () => void part('last', '', part('vm', trouble === 'nothing' ? '' : FILL, part('secrets', '')));
  await stack.up({ program });
}

main().then(
  () => process.exit(0),
  (error) => {
    fs.writeSync(1, `${error.message}\n`);
    process.exit(1);
  },
);

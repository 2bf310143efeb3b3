// Gives a node of the real lab a new VM with kubectl, talosctl and Proxmox' API, without any check. Runs in the lab's
// project. Prints the milliseconds of each step from the cordon to the uncordon, as JSON.
/* global fetch, performance, URL, URLSearchParams */
const { execFileSync } = require('node:child_process');
const { setTimeout: sleep } = require('node:timers/promises');

const [name] = process.argv.slice(2);
const { PROXMOX_VE_ENDPOINT: endpoint, PROXMOX_VE_API_TOKEN: token } = process.env;

const run = (program, args, input) => execFileSync(program, args, { input, encoding: 'utf8', stdio: 'pipe' });
const kubectl = (...args) => run('kubectl', args);
const readNode = () => JSON.parse(kubectl('get', 'node', name, '-o', 'json'));

/** Tries once a second, for ten minutes. */
async function until(look) {
  let trouble;
  for (let tries = 0; tries < 600; tries++) {
    try {
      if (await look()) return;
    } catch (error) {
      trouble = error;
    }
    await sleep(1000);
  }
  throw new Error(`expected ${look} within ten minutes`, { cause: trouble });
}

async function proxmox(method, path, params) {
  // While a command blocks this process, it would not notice that Proxmox closes an idle connection.
  const headers = { Authorization: `PVEAPIToken=${token}`, Connection: 'close' };
  const body = params && new URLSearchParams(params);
  const answer = await fetch(new URL(`api2/json/${path}`, endpoint), { method, headers, body });
  if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${answer.statusText} ${await answer.text()}`);
  return (await answer.json()).data;
}

async function task(method, path, params) {
  const id = await proxmox(method, path, params);
  const status = () => proxmox('GET', `nodes/${id.split(':')[1]}/tasks/${encodeURIComponent(id)}/status`);
  await until(async () => (await status()).status !== 'running');
  const { exitstatus } = await status();
  if (exitstatus !== 'OK') throw new Error(`${method} ${path}: ${exitstatus}`);
}

async function main() {
  const old = readNode();
  const isControlPlane = 'node-role.kubernetes.io/control-plane' in old.metadata.labels;
  const { address } = old.status.addresses.find(({ type }) => type === 'InternalIP');
  const talosctl = (...args) =>
    run('talosctl', ['--talosconfig', 'talosconfig', '-e', address, '-n', address, ...args]);
  const machine = JSON.parse(talosctl('get', 'machineconfig', 'v1alpha1', '-o', 'json')).spec;
  const guests = await proxmox('GET', 'cluster/resources?type=vm');
  const { node: host, vmid } = guests.find((guest) => guest.name === name);
  const vm = `nodes/${host}/qemu/${vmid}`;
  const template = guests.find((guest) => guest.template === 1 && guest.node === host);
  const { scsi0, ...config } = await proxmox('GET', `${vm}/config`);
  const kept = ['agent', 'cores', 'cpu', 'description', 'ipconfig0', 'memory', 'net0', 'smbios1', 'tags'];
  const options = Object.entries(config).filter(([key]) => kept.includes(key));

  const steps = {
    drain: () => kubectl('drain', name, '--ignore-daemonsets', '--delete-emptydir-data', '--timeout=10m'),
    ...(isControlPlane && { 'etcd leave': () => talosctl('etcd', 'leave') }),
    'delete VM': async () => {
      await task('POST', `${vm}/status/stop`);
      await task('DELETE', vm);
    },
    'create VM': async () => {
      await task('POST', `nodes/${host}/qemu/${template.vmid}/clone`, { newid: vmid, name });
      await proxmox('PUT', `${vm}/config`, [...options, ['ide2', `${scsi0.split(':')[0]}:cloudinit`]]);
      await task('PUT', `${vm}/resize`, { disk: 'scsi0', size: /size=(\w+)/.exec(scsi0)[1] });
      await task('POST', `${vm}/status/start`);
    },
    // talosctl cannot open /dev/stdin on a socket.
    configure: () =>
      until(() => {
        run('sh', ['-c', 'cat | talosctl apply-config --insecure -n "$0" -f /dev/stdin', address], machine);
        return true;
      }),
    join: () =>
      until(() => {
        const { nodeInfo, conditions } = readNode().status;
        const isReady = conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
        return isReady && nodeInfo.bootID !== old.status.nodeInfo.bootID;
      }),
    ...(isControlPlane && {
      'API server': () => until(() => kubectl('get', '--raw=/readyz', `--server=https://${address}:6443`) === 'ok'),
    }),
    uncordon: () => kubectl('uncordon', name),
  };
  const times = {};
  for (const [step, act] of Object.entries(steps)) {
    const started = performance.now();
    await act();
    times[step] = performance.now() - started;
  }
  console.log(JSON.stringify(times));
}

void main();

import { refusal } from '../errors.js';
import { throughHa } from '../ha.js';
import type { Call, Route } from '../http/router.js';
import { vmOf } from '../http/router.js';
import { guestInterfaces, vmStatus } from '../reports.js';
import { changeConfig, digestOf, pendingKeys, readChange } from '../vm/config.js';
import type { Vm } from '../vm/model.js';
import { rebootVm, rebuildCloudInit, resetVm, shutdownVm, startVm, stopVm } from '../vm/power.js';
import { typed } from '../vm/schema.js';
import { hibernateVm, pauseVm, resumeVm } from '../vm/suspend.js';

const VM = '/nodes/{node}/qemu/{vmid}';

/** One VM's configuration, power and guest agent. */
export const guestRoutes: Route[] = [
  {
    method: 'GET',
    path: `${VM}/config`,
    params: { current: 'flag?', snapshot: 'string?' },
    run: (call) => readConfig(vmOf(call), call.params.flag('current')),
  },
  { method: 'GET', path: `${VM}/pending`, params: {}, run: (call) => readPending(vmOf(call)) },
  {
    method: 'PUT',
    path: `${VM}/config`,
    run: (call) => changeConfig(call.site, vmOf(call), readChange(call.params.raw), call.user),
  },
  {
    method: 'POST',
    path: `${VM}/config`,
    run: ({ site, user, ...call }) => {
      const vm = vmOf({ site, user, ...call });
      const change = readChange(call.params.raw);
      const task = { node: vm.host, type: 'qmconfig', id: String(vm.vmid), user };
      return site.tasks.fork(task, () => changeConfig(site, vm, change, user));
    },
  },
  {
    method: 'PUT',
    path: `${VM}/cloudinit`,
    params: {},
    run: (call) => rebuildCloudInit(call.site, vmOf(call)),
  },
  { method: 'GET', path: `${VM}/status/current`, params: {}, run: (call) => vmStatus(call.site, vmOf(call)) },
  {
    method: 'POST',
    path: `${VM}/status/start`,
    params: { timeout: 'integer?', skiplock: 'flag?', machine: 'string?' },
    run: (call) => switchTo('started', call, (vm) => startVm(call.site, vm, call.user)),
  },
  {
    method: 'POST',
    path: `${VM}/status/stop`,
    params: { timeout: 'integer?', skiplock: 'flag?', keepActive: 'flag?', 'overrule-shutdown': 'flag?' },
    run: (call) =>
      switchTo('stopped', call, (vm) => stopVm(call.site, vm, call.user, call.params.flag('overrule-shutdown'))),
  },
  {
    method: 'POST',
    path: `${VM}/status/shutdown`,
    params: { timeout: 'integer?', forceStop: 'flag?', skiplock: 'flag?', keepActive: 'flag?' },
    run: (call) => {
      const timeout = call.params.number('timeout');
      const order = { forceStop: call.params.flag('forceStop'), ...(timeout === undefined ? {} : { timeout }) };
      return switchTo('stopped', call, (vm) => shutdownVm(call.site, vm, order, call.user));
    },
  },
  {
    method: 'POST',
    path: `${VM}/status/reboot`,
    params: { timeout: 'integer?' },
    run: (call) => rebootVm(call.site, vmOf(call), call.params.number('timeout'), call.user),
  },
  {
    method: 'POST',
    path: `${VM}/status/reset`,
    params: { skiplock: 'flag?' },
    run: (call) => resetVm(call.site, vmOf(call), call.user),
  },
  {
    method: 'POST',
    path: `${VM}/status/suspend`,
    params: { todisk: 'flag?' },
    run: (call) => (call.params.flag('todisk') ? hibernateVm : pauseVm)(call.site, vmOf(call), call.user),
  },
  {
    method: 'POST',
    path: `${VM}/status/resume`,
    params: {},
    run: (call) => resumeVm(call.site, vmOf(call), call.user),
  },
  {
    method: 'PUT',
    path: `${VM}/unlink`,
    params: { idlist: 'string', force: 'flag?' },
    run: (call) => {
      const change = readChange({ delete: call.params.text('idlist'), ...call.params.pick('force') });
      return changeConfig(call.site, vmOf(call), change, call.user);
    },
  },
  {
    method: 'GET',
    path: `${VM}/agent/network-get-interfaces`,
    params: {},
    run: (call) => ({ result: guestInterfaces(call.site, answeringVm(call)) }),
  },
  {
    method: 'POST',
    path: `${VM}/agent/ping`,
    params: {},
    harmless: true,
    run: (call) => {
      answeringVm(call);
      return { result: {} };
    },
  },
];

function switchTo(state: 'started' | 'stopped', call: Call, act: (vm: Vm) => string): string {
  const vm = vmOf(call);
  return throughHa(call.site, vm, state, call.user, () => act(vm));
}

/** Includes pending changes unless the current values are requested, as in Proxmox. */
function readConfig(vm: Vm, current: boolean): Record<string, unknown> {
  const config = current && vm.power ? vm.power.config : vm.config;
  const lock = vm.lock === undefined ? {} : { lock: vm.lock };
  return { ...typed(config), ...lock, digest: digestOf(vm.config) };
}

function readPending(vm: Vm): unknown[] {
  const pending = new Set(pendingKeys(vm));
  const running = typed(vm.power?.config ?? vm.config);
  const wanted = typed(vm.config);
  return [...new Set([...Object.keys(running), ...Object.keys(wanted)])].sort().map((key) => ({
    key,
    ...(running[key] === undefined ? {} : { value: running[key] }),
    ...(pending.has(key) ? (wanted[key] === undefined ? { delete: 1 } : { pending: wanted[key] }) : {}),
  }));
}

/** @throws PveError when the VM has no running guest agent. */
function answeringVm(call: Call): Vm {
  const vm = vmOf(call);
  if (vm.config.agent === undefined) throw refusal('No QEMU guest agent configured');
  if (!vm.power) throw refusal(`VM ${vm.vmid} is not running`);
  if (!call.site.guests.agentPing?.(vm.vmid)) throw refusal('QEMU guest agent is not running');
  return vm;
}

import { vmOf, type Call, type Route } from '../http/router.js';
import { digestOf } from '../vm/config.js';
import type { Vm } from '../vm/model.js';
import { typed } from '../vm/schema.js';
import { deleteSnapshot, rollBack, snapshotOf, takeSnapshot } from '../vm/snapshots.js';

const ALL = '/nodes/{node}/qemu/{vmid}/snapshot';
const ONE = `${ALL}/{snapname}`;

export const snapshotRoutes: Route[] = [
  { method: 'GET', path: ALL, params: {}, run: (call) => list(vmOf(call)) },
  {
    method: 'POST',
    path: ALL,
    params: { snapname: 'string', description: 'string?', vmstate: 'flag?' },
    run: (call) =>
      inTask(call, 'qmsnapshot', (vm) =>
        takeSnapshot(call.site, vm, call.params.text('snapname'), call.params.flag('vmstate')),
      ),
  },
  {
    method: 'GET',
    path: `${ONE}/config`,
    params: {},
    run: (call) => typed(snapshotOf(vmOf(call), call.vars.snapname!).config),
  },
  {
    method: 'POST',
    path: `${ONE}/rollback`,
    params: { start: 'flag?' },
    run: (call) =>
      inTask(call, 'qmrollback', (vm) =>
        rollBack(call.site, vm, call.vars.snapname!, call.params.flag('start'), call.user),
      ),
  },
  {
    method: 'DELETE',
    path: ONE,
    params: { force: 'flag?' },
    run: (call) => inTask(call, 'qmdelsnapshot', (vm) => deleteSnapshot(vm, call.vars.snapname!)),
  },
];

function list({ snapshots = [], config, power }: Vm): unknown[] {
  const parentIn = ({ parent }: Vm['config']): object => (parent === undefined ? {} : { parent });
  return [
    ...snapshots.map((one) => ({
      name: one.name,
      description: '',
      snaptime: one.time,
      vmstate: Number(one.hasMemory),
      ...parentIn(one.config),
    })),
    {
      name: 'current',
      description: 'You are here!',
      digest: digestOf(config),
      running: power ? 1 : 0,
      ...parentIn(config),
    },
  ];
}

function inTask(call: Call, type: string, work: (vm: Vm) => void): string {
  const { site, user } = call;
  const vm = vmOf(call);
  return site.tasks.fork({ node: vm.host, type, id: String(vm.vmid), user }, () =>
    site.locks.hold(vm.vmid, () => {
      site.vms.assertPresent(vm);
      work(vm);
    }),
  );
}

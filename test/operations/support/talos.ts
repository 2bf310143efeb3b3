import { fail } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import type { ApiServers } from '../../../operations/src/clients/apiServers';
import { TalosError, type EtcdRecoverer, type Talos } from '../../../operations/src/clients/talos';
import type { Machine } from './machine';
import { forSources, type Simulated } from './simulated';

export const STATIC_PODS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];

/** A complete etcd snapshot: a bolt database with its checksum. */
export function snapshotBytes(): Buffer {
  const database = Buffer.alloc(8192);
  database.writeUInt32LE(0xed0cdaed, 16);
  return Buffer.concat([database, createHash('sha256').update(database).digest()]);
}

/** The simulation's Talos client, which records writes and has the answers of each `Machine`. */
export interface TestTalos extends Talos, EtcdRecoverer {
  apiServers: ApiServers;
  readonly machines: Machine[];
  machine(address: string): Machine;
  readonly writes: string[];
  /** The reboot mode of each upgrade. */
  readonly upgradeModes: (string | undefined)[];
  /** The content of the next snapshot. */
  snapshot: Buffer;
  /** Called when a machine begins to reboot, has installed an image, or has got a configuration. */
  onReboot: (machine: Machine) => void;
  onUpgrade: (machine: Machine, image: string) => void;
  onConfiguration: (machine: Machine) => void;
  /** The address of the machine that has the VIP. */
  vip: string | undefined;
}

export function talosOf(simulated: Simulated): TestTalos {
  const { machines, session } = simulated;
  const { etcd, controlPlanes } = machines;
  const client = forSources(session.talos);
  const answers = machines.answers.bind(machines);
  machines.answers = (vm) => talos.machine(vm.address).reachable && answers(vm);

  /** Fails like any request, if the machine does not answer. */
  const reached = (address: string): Promise<Machine> => client.bootId(address).then(() => talos.machine(address));
  const record = async (address: string, line: string): Promise<Machine> => {
    const machine = await reached(address);
    talos.writes.push(line);
    return machine;
  };

  const talos: TestTalos = {
    ...client,
    machines: [],
    machine: (address) => talos.machines.find((one) => one.address === address) ?? fail(`no machine at ${address}`),
    writes: [],
    upgradeModes: [],
    snapshot: snapshotBytes(),
    onReboot: () => undefined,
    onUpgrade: () => undefined,
    onConfiguration: () => undefined,

    get vip() {
      return machines.of(controlPlanes.vip.holder ?? '')?.address;
    },
    set vip(address) {
      for (let left = etcd.members.length; left > 0 && talos.vip !== address; left--)
        controlPlanes.vip.resign(controlPlanes.vip.holder ?? '');
    },
    apiServers: {
      ...session.apiServers,
      refuses: async (address) => /answers 40[13]/.test((await talos.apiServers.notReady(address)) ?? ''),
      notReady: async (address) =>
        (await session.apiServers.notReady(address)) ?? talos.machine(address ?? talos.vip ?? '').apiTrouble,
    },

    machineStatus: async (address) => ({ ...(await client.machineStatus(address)), ...talos.machine(address).status }),
    etcdStatus: async (address) => ({ ...(await client.etcdStatus(address)), ...talos.machine(address).etcdStatus }),
    machineConfiguration: async (address) => (await reached(address)).configuration,
    logs: async (address, source) => [...((await reached(address)).logs[source] ?? [])],
    loopPools: async (address) => (await reached(address)).loopPools,
    dataDiskContents: async (address) => [(await reached(address)).dataDisk ?? []].flat(),
    extensions: async (address) => [{ name: 'drbd', version: '9.2' }, ...(await client.extensions(address))],
    volumes: async (address) => {
      const { userVolumes, unmounted, moreVolumes } = await reached(address);
      const state = unmounted ? { phase: 'waiting', disk: '' } : { phase: 'ready', disk: '/dev/sdb' };
      const data = userVolumes.map((name) => ({ id: `u-${name}`, ...state }));
      // A user volume of the type `directory` is on the system disk.
      const directory = { id: 'u-scratch', phase: 'ready', disk: '' };
      return [...(await client.volumes(address)), directory, ...data, ...moreVolumes];
    },
    staticPods: async (address) => {
      const { vm, configVersion } = await reached(address);
      const annotations = configVersion === undefined ? {} : { 'talos.dev/config-version': configVersion };
      return controlPlanes.isDefined(vm.name) ? STATIC_PODS.map((name) => ({ metadata: { name, annotations } })) : [];
    },
    etcdSnapshot: async (address, file) => {
      await client.etcdSnapshot(address, file);
      await writeFile(file, talos.snapshot);
    },

    recoverEtcd: async (address, snapshot) => {
      const { vm, member } = await reached(address);
      if (member) throw new TalosError('other', 'code = AlreadyExists desc = etcd data directory is not empty');
      talos.writes.push(`recover ${address} ${snapshot}`);
      etcd.bootstrap({ name: vm.name, address, disk: vm.generation });
      controlPlanes.start(vm, true);
    },
    applyConfiguration: async (address, text, mode) => {
      const machine = await record(address, `apply ${address} ${mode}`);
      if (mode !== 'staged') machine.configuration = text;
      talos.onConfiguration(machine);
    },
    reboot: async (address, mode) => {
      const machine = await record(address, `reboot ${address} ${mode}`);
      await client.reboot(address, mode);
      talos.onReboot(machine);
    },
    upgrade: async (address, image, mode) => {
      const machine = await record(address, `upgrade ${address} ${image}`);
      talos.upgradeModes.push(mode);
      await client.upgrade(address, image, mode);
      talos.onUpgrade(machine, image);
    },
    stopContainer: (address, id) => record(address, `stop ${id}`).then(() => client.stopContainer(address, id)),
    pullImage: (address, image) => record(address, `pull ${address} ${image}`).then(() => undefined),
    shutdown: (address) => record(address, `shutdown ${address}`).then(() => client.shutdown(address)),
    restartKubelet: (address) =>
      record(address, `restart kubelet ${address}`).then(() => client.restartKubelet(address)),
    etcdForfeitLeadership: (address) =>
      record(address, `forfeit ${address}`).then(() => client.etcdForfeitLeadership(address)),
    etcdLeave: (address) => record(address, `leave ${address}`).then(() => client.etcdLeave(address)),
    etcdRemoveMember: (via, id) => record(via, `remove ${id}`).then(() => client.etcdRemoveMember(via, id)),
  };
  return talos;
}

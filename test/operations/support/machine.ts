import type { EtcdStatus, MachineStatus, TalosVolume } from '../../../operations/src/clients/talosOutput';
import type { Etcd } from '../../simulation/world/etcd';
import type { Machines } from '../../simulation/world/machines';
import type { Vm } from '../../simulation/world/vm';

/** A machine of the simulation. Its fields are answers of Talos that the simulation has no reason to vary. */
export class Machine {
  /** Whether its Talos API answers. If not, the machine still runs. */
  reachable = true;
  /** Reported in place of its true status, and that of its etcd member. */
  status: Partial<MachineStatus> = {};
  etcdStatus: Partial<EtcdStatus> = {};
  /** Names of the user volumes on its data disk. */
  userVolumes: string[] = [];
  /** UUID of the partition table on its data disk. */
  dataDisk: string | undefined;
  /** Its user volumes are not mounted. */
  unmounted = false;
  moreVolumes: TalosVolume[] = [];
  loopPools: string[] = [];
  /** Why its API server is not ready, although it has etcd. */
  apiTrouble: string | undefined;
  configuration = '';
  /** By service. */
  logs: Record<string, string[]> = {};
  /** Version of the settings of its static pods. */
  configVersion: string | undefined;

  constructor(
    readonly vm: Vm,
    private readonly machines: Machines,
  ) {}

  get address(): string {
    return this.vm.address;
  }

  get version(): string {
    return this.vm.release.talos;
  }

  set version(talos: string) {
    this.vm.release = { ...this.vm.release, talos };
  }

  get member(): Etcd['members'][number] | undefined {
    return this.machines.etcd.members.find(({ disk }) => disk === this.vm.generation);
  }

  /** etcd no longer lists its member, although the machine has not left. */
  loseMember(): void {
    const { member, machines } = this;
    machines.etcd.members = machines.etcd.members.filter((other) => other !== member);
    machines.controlPlanes.stop(this.vm.name);
  }

  /** Its member stays in the list, but does not run. */
  crashEtcd(): void {
    this.vm.hasOldEtcd = true;
    this.machines.controlPlanes.stop(this.vm.name);
  }

  /** It has left etcd, and was deleted. */
  remove(): void {
    this.loseMember();
    this.machines.destroy(this.vm);
  }
}

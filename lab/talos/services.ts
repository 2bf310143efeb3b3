/** Service states in the Talos API. */
export type ServiceState = 'Starting' | 'Waiting' | 'Preparing' | 'Running' | 'Finished' | 'Failed';

export interface Service {
  id: string;
  state: ServiceState;
  /** Absent when the service has no health check. */
  healthy?: boolean;
  message: string;
  changed: number;
  /** The latest changes, oldest first. */
  history: { state: ServiceState; message: string; at: number }[];
}

/** Number of changes that Talos keeps for a service. */
const HISTORY = 64;

/** Services that also run in maintenance mode. */
const BASE = ['apid', 'auditd', 'containerd', 'dashboard', 'machined', 'syslogd', 'udevd'];
const UNCHECKED = new Set(['auditd', 'dashboard', 'ext-qemu-guest-agent', 'ext-nvidia-persistenced', 'ext-iscsid']);
const EXTENSION_SERVICES: Record<string, string> = {
  'siderolabs/qemu-guest-agent': 'ext-qemu-guest-agent',
  'siderolabs/iscsi-tools': 'ext-iscsid',
  'siderolabs/nvidia-container-toolkit-production': 'ext-nvidia-persistenced',
  'siderolabs/nvidia-container-toolkit-lts': 'ext-nvidia-persistenced',
};

/** The services of a machine during one boot. */
export class ServiceTable {
  private readonly table = new Map<string, Service>();

  constructor(
    private readonly now: () => number,
    private readonly onChange: (service: Service) => void,
  ) {}

  /** Starts the services that also run in maintenance mode. */
  startBase(): void {
    for (const id of BASE) this.run(id);
  }

  /** Starts the services of a configured machine, except kubelet and etcd, which NodeServices runs. */
  startConfigured(role: 'controlplane' | 'worker', extensions: readonly string[]): void {
    this.run('cri');
    if (role === 'controlplane') this.run('trustd');
    for (const name of extensions) {
      const service = EXTENSION_SERVICES[name];
      if (service !== undefined) this.run(service);
    }
  }

  run(id: string): void {
    this.set(id, 'Running', `Started task ${id}`, UNCHECKED.has(id) ? undefined : true);
  }

  set(id: string, state: ServiceState, message: string, healthy: boolean | undefined): void {
    const before = this.table.get(id);
    if (before?.state === state && before.healthy === healthy && before.message === message) return;
    const changed = this.now();
    const history = [...(before?.history ?? []), { state, message, at: changed }].slice(-HISTORY);
    const service = { id, state, message, changed, history, ...(healthy === undefined ? {} : { healthy }) };
    this.table.set(id, service);
    this.onChange(service);
  }

  stop(id: string): void {
    if (this.table.has(id)) this.set(id, 'Finished', 'Service finished successfully', undefined);
  }

  /** Stops all services except those of the Talos API. */
  stopAll(): void {
    for (const id of this.table.keys()) if (id !== 'apid' && id !== 'machined') this.stop(id);
  }

  get(id: string): Service | undefined {
    return this.table.get(id);
  }

  list(): Service[] {
    return [...this.table.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }
}

import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { type Clock } from '@prox-ops/operations/runtime/contract/contract';
import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { ROOT_API } from '../../../lab/proxmox/api.js';
import { ProxmoxCluster } from '../../../lab/proxmox/cluster.js';
import { PveError } from '../../../lab/proxmox/errors.js';
import { parseForm } from '../../../lab/proxmox/http/params.js';
import { Page } from '../../../lab/proxmox/http/router.js';
import { reportFigures } from '../../../lab/proxmox/reporting.js';
import { FASTEST } from '../../../lab/world/durations.js';
import { EventLog } from '../../../lab/world/events.js';
import { Faults } from '../../../lab/world/faults.js';
import type { Inventory } from '../../../lab/world/inventory.js';
import { LabNetwork } from '../../../lab/world/network.js';
import type { VirtualClock } from '../clock';
import type { Process } from '../process';

const GIB = 2 ** 30;
/** Milliseconds between the reports of the hosts to the cluster. */
const REPORTS_EVERY = 10_000;
const TASKS = { clone: 3_000, linkedClone: 500, templateTask: 1_000, shutdown: 20_000, destroy: 1_000 };

export interface Answer {
  status: number;
  reason: string;
  /** The body. */
  text: string;
}

/** The lab's Proxmox in virtual time, without HTTP. */
export class Hosts {
  readonly cluster: ProxmoxCluster;
  readonly events: EventLog;
  /** May answer a read in place of Proxmox. */
  wrongAnswer: (process: Process, target: string) => Answer | undefined = () => undefined;
  /** By MAC address in upper case: the addresses that the DHCP server gives. */
  readonly leases: Map<string, string>;
  /** Called when Proxmox has answered a write of a process. */
  afterWrite: (process: Process, request: string) => void = () => undefined;
  private reportedAt = -Infinity;

  constructor(
    private readonly clock: VirtualClock,
    private readonly processes: Map<number, Process>,
    names: string[],
  ) {
    this.events = new EventLog(() => clock.now());
    const world = {
      clock,
      // A report every ten seconds would cost more than all the rest, so the hosts report when someone looks.
      durations: { ...FASTEST, ...TASKS, reporting: Infinity },
      events: this.events,
      faults: new Faults(),
      network: new LabNetwork(251),
      inventory: inventoryOf(names),
      directory: '',
      signal: new AbortController().signal,
    };
    this.cluster = new ProxmoxCluster(world, { resolveImage: () => undefined });
    this.leases = this.cluster.site.dhcp.leases;
    this.cluster.site.tasks.defer = (start) => void clock.after(0, start);
  }

  /** Each process has its own token, so that Proxmox knows whose request it gets. */
  accessOf({ pid }: Process): { endpoint: string; token: string } {
    return { endpoint: 'https://127.251.0.250:8006', token: `prox-ops@pve!${pid}=secret` };
  }

  /** @param user a token, or its id. Undefined for the owner, and for a guest. */
  processOf(user = ''): Process | undefined {
    return this.processes.get(Number(/^prox-ops@pve!(\d+)/.exec(user)?.[1]));
  }

  clientOf(process: Process, clock: Clock = this.clock): ProxmoxClient {
    const { endpoint, token } = this.accessOf(process);
    return Object.assign(new ProxmoxClient(endpoint, token), { writer: new ProxmoxWriter(endpoint, token, clock) });
  }

  /** @param target below /api2/json, with its query. @throws Error if the request gets no answer. */
  send(token: string, method: string, target: string, body = ''): Promise<Answer> {
    const process = this.processOf(token);
    if (!process) return Promise.reject(new Error(`no simulated process has sent ${method} ${target}`));
    const act = (): Promise<Answer> => {
      const wrong = method === 'GET' ? this.wrongAnswer(process, target) : undefined;
      // As in Proxmox, the task of an earlier request has begun before the next answer arrives.
      if (wrong) return this.clock.delay(0).then(() => wrong);
      const answer = this.answer(token.split('=')[0]!, method, target, body);
      return method === 'GET' ? answer : answer.finally(() => this.afterWrite(process, `${method} ${target}`));
    };
    return process.ask('proxmox', `${method} ${target}`, method !== 'GET', act, (why) => new Error(why));
  }

  private async answer(user: string, method: string, target: string, body: string): Promise<Answer> {
    const { site } = this.cluster;
    const [path = '', query = ''] = target.split('?');
    // The caller would only ask again and again.
    const task = /\/tasks\/([^/]+)\/status$/.exec(path)?.[1];
    if (task !== undefined) await site.tasks.ended(decodeURIComponent(task));
    if (/^\/(cluster\/resources|nodes)$/.test(path)) this.report();
    const local = site.hosts.all().find(({ name }) => !site.hosts.offline(name))?.name ?? '';
    try {
      const data = await ROOT_API.run(site, { method, path, raw: parseForm(`${query}&${body}`), user, local });
      return {
        status: 200,
        reason: 'OK',
        text: JSON.stringify({ data: data instanceof Page ? data.rows : (data ?? null) }),
      };
    } catch (error) {
      if (!(error instanceof PveError)) throw error;
      const { status, reason, errors } = error;
      return { status, reason, text: JSON.stringify({ data: null, message: reason, errors }) };
    }
  }

  private report(): void {
    if (this.clock.now() < this.reportedAt + REPORTS_EVERY) return;
    this.reportedAt = this.clock.now();
    reportFigures(this.cluster.site);
  }
}

/** Each storage for disks has a second one of its kind, to which the owner can move them. */
function inventoryOf(names: string[]): Inventory {
  const disks = { content: ['images' as const], capacity: 4096 * GIB };
  return {
    hosts: names.map((name, index) => ({
      name,
      address: `127.251.0.${250 - index}`,
      cores: 64,
      memory: 256 * GIB,
      bridges: ['vmbr0', 'vmbr1'],
      pci: [],
      usb: ['zigbee'],
    })),
    storages: [
      { name: 'local', type: 'dir', shared: false, content: ['import', 'iso', 'backup'], capacity: 400 * GIB },
      { name: 'local-lvm', type: 'lvmthin', shared: false, ...disks },
      { name: 'nvme', type: 'lvmthin', shared: false, ...disks },
      { name: 'ceph', type: 'rbd', shared: true, ...disks },
      { name: 'nas', type: 'dir', shared: true, ...disks },
    ],
  };
}

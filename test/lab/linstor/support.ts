import { once } from 'node:events';
import { request } from 'node:http';
import { createServer } from 'node:net';
import { FASTEST } from '../../../lab/world/durations.js';
import type { Durations } from '../../../lab/world/durations.js';
import { EventLog, type Recorded, type WorldEvent } from '../../../lab/world/events.js';
import { Faults } from '../../../lab/world/faults.js';
import type { Machine, World } from '../../../lab/world/world.js';
import { LinstorController, startLinstor } from '../../../lab/linstor/index.js';
import { ManualClock } from '../../support/manualClock';
import { testAddress, testNetwork } from '../../support/network';

const GIB = 1024 ** 3;

export interface Entry {
  /** A string, because the number has too many digits for JavaScript. */
  ret_code: string;
  message: string;
  cause?: string;
  details?: string;
  correction?: string;
  created_at?: string;
  error_report_ids?: string[];
  obj_refs?: Record<string, string>;
}

export interface Answer<T = Entry[]> {
  status: number;
  headers: NodeJS.Dict<string | string[]>;
  text: string;
  body: T;
}

/** A sync takes 1 s per GiB. Satellites answer immediately, and the operator never reconciles. */
const DURATIONS: Durations = { ...FASTEST, satellite: 0, syncPerGib: 1000, reconcile: Infinity };

/** A LINSTOR controller on loopback with a manual clock. */
export class Lab {
  readonly clock = new ManualClock();
  readonly faults = new Faults();
  readonly events = new EventLog(() => this.clock.now());
  readonly world: World;
  readonly controller: LinstorController;
  private readonly abort = new AbortController();
  private stop: () => Promise<void> = () => Promise.resolve();
  port = 0;
  readonly address = testAddress(104, '0.1');

  private constructor(durations: Partial<Durations>) {
    this.world = {
      clock: this.clock,
      durations: { ...DURATIONS, ...durations },
      events: this.events,
      faults: this.faults,
      network: testNetwork(104),
      inventory: { hosts: [], storages: [] },
      directory: '/nonexistent',
      signal: this.abort.signal,
    };
    this.controller = new LinstorController(this.world);
  }

  static async start(nodes: string[] = [], durations: Partial<Durations> = {}): Promise<Lab> {
    const lab = new Lab(durations);
    lab.port = await freePort(lab.address);
    const server = await startLinstor(lab.world, lab.controller, { address: lab.address, port: lab.port });
    lab.stop = () => server.close();
    for (const node of nodes) lab.controller.satelliteUp(machine(node));
    await lab.clock.advance(0);
    return lab;
  }

  async close(): Promise<void> {
    this.abort.abort();
    await this.stop();
  }

  /** Sends a request. Numbers beyond 2^53 are returned as strings. */
  async call<T = Entry[]>(
    method: string,
    path: string,
    body?: unknown,
    headers: Record<string, string> = {},
  ): Promise<Answer<T>> {
    const text = typeof body === 'string' ? body : body === undefined ? undefined : JSON.stringify(body);
    const sent = request({ host: this.address, port: this.port, method, path, headers, agent: false });
    sent.end(text);
    const [response] = (await once(sent, 'response')) as [import('node:http').IncomingMessage];
    const chunks: Buffer[] = [];
    for await (const chunk of response as AsyncIterable<Buffer>) chunks.push(chunk);
    const received = Buffer.concat(chunks).toString();
    return {
      status: response.statusCode ?? 0,
      headers: response.headers,
      text: received,
      body: (response.headers['content-type'] === 'application/json' && received !== ''
        ? exact(received)
        : received) as T,
    };
  }

  get<T>(path: string): Promise<Answer<T>> {
    return this.call<T>('GET', path);
  }

  /** Flags and state of a resource's replicas by node, read through the REST API. */
  async replicas(resource: string): Promise<Record<string, string>> {
    const { body } = await this.get<Resource[]>(`/v1/view/resources?resources=${resource}`);
    return Object.fromEntries(body.map((item) => [item.node_name, describe(item)]));
  }

  async resource(name: string, node: string): Promise<Resource> {
    const { body } = await this.get<Resource[]>(`/v1/view/resources?resources=${name}&nodes=${node}`);
    if (!body[0]) throw new Error(`no replica of ${name} on ${node}`);
    return body[0];
  }

  eventsOf<T extends WorldEvent['type']>(type: T): Extract<Recorded, { type: T }>[] {
    return this.events.all().filter((event) => event.type === type) as Extract<Recorded, { type: T }>[];
  }
}

function describe(item: Resource): string {
  const state = item.volumes[0]?.state?.disk_state ?? 'unknown';
  return [...(item.flags ?? []), state].join(' ');
}

export interface Resource {
  name: string;
  node_name: string;
  flags?: string[];
  props: Record<string, string>;
  state?: { in_use?: boolean };
  layer_object: {
    type: string;
    drbd?: {
      tcp_ports: number[];
      may_promote?: boolean;
      promotion_score?: number;
      connections?: Record<string, { connected: boolean; message: string }>;
    };
  };
  volumes: {
    storage_pool_name: string;
    provider_kind: string;
    allocated_size_kib: number;
    state?: {
      disk_state: string;
      replication_states?: Record<string, { replication_state: string; done_percentage?: number }>;
    };
  }[];
}

function exact(text: string): unknown {
  return JSON.parse(text.replace(/("ret_code":|:(?=-?\d{16,}))(-?\d+)/g, '$1"$2"')) as unknown;
}

/** A machine with a system disk of 30 GiB and one data disk of 100 GiB, or the given data disks. */
export function machine(node: string, generation = 1, dataGib: number[] = [100]): Machine {
  const state = {};
  const disks = [30, ...dataGib].map((gib, index) => ({
    slot: `scsi${index}`,
    volid: `local:vm-100-disk-${index}`,
    bytes: gib * GIB,
    content: { state },
  }));
  const uuid = '00000000-0000-4000-8000-000000000001';
  const hardware = {
    vmid: 100,
    generation,
    name: node,
    host: 'host-1',
    uuid,
    nics: [],
    ipConfigs: [],
    disks,
    memory: 8 * GIB,
    cores: 4,
    pci: [],
  };
  return {
    vmid: 100,
    generation,
    node,
    address: testAddress(104, '67.21'),
    role: 'worker',
    stage: 'running',
    talosVersion: 'v1.12.0',
    schematic: 'a'.repeat(64),
    extensions: ['siderolabs/drbd'],
    kubelet: 'v1.34.1',
    staticPods: '',
    nodeLabels: {},
    nodeTaints: {},
    uuid,
    bootId: uuid,
    hardware,
  };
}

async function freePort(address: string): Promise<number> {
  const probe = createServer();
  probe.listen(0, address);
  await once(probe, 'listening');
  const { port } = probe.address() as { port: number };
  probe.close();
  await once(probe, 'close');
  return port;
}

/** Runs a test with a new lab, and closes it afterwards. */
export async function withLab(
  nodes: string[],
  test: (lab: Lab) => Promise<void>,
  durations: Partial<Durations> = {},
): Promise<void> {
  const lab = await Lab.start(nodes, durations);
  try {
    await test(lab);
  } finally {
    await lab.close();
  }
}

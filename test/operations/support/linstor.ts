import { LinstorUnreachable, type Linstor } from '../../../operations/src/systems/linstor/client/client';
import type { LinstorEntry, LinstorResource } from '../../../operations/src/systems/linstor/client/types';
import { LinstorCluster, POOL, type Reported } from './linstorCluster';
import { LinstorSnapshots } from './linstorSnapshots';
import type { Simulated } from './simulated';

const CLIENT_TIMEOUT = 300_000;

/** The simulation's LINSTOR client, which records writes and has the troubles of a controller. */
export class TestLinstor extends LinstorCluster implements Linstor {
  /** Requests that change something. */
  readonly writes: string[] = [];
  down = false;
  rest = '1.27.0';
  /** Milliseconds from the flag of an evacuation to its first new replica. */
  startTime = 0;
  /** Milliseconds until an evacuation answers; the client gives up after 300 s, and LINSTOR continues. */
  answerTime = 0;
  /** Answers to the next evacuation requests. These requests move no replicas. */
  answers: LinstorEntry[][] = [];
  /** If false, a restore reports success, but changes nothing. */
  restores = true;
  readonly stored: LinstorSnapshots;
  private readonly client = this.simulated.client;
  private readonly clock: Simulated['clock'];

  constructor({ linstor, clock }: Simulated) {
    super(linstor);
    this.clock = clock;
    this.stored = new LinstorSnapshots(clock);
  }

  nodes: Linstor['nodes'] = () => this.ask(() => this.client.nodes());
  node: Linstor['node'] = (name) => this.ask(() => this.client.node(name));
  pools: Linstor['pools'] = () => this.ask(() => this.client.pools());
  groups: Linstor['groups'] = () => this.ask(() => this.client.groups());
  definitions: Linstor['definitions'] = () => this.ask(() => this.client.definitions());
  snapshots: Linstor['snapshots'] = () => this.ask(() => structuredClone(this.stored.list));
  restVersion: Linstor['restVersion'] = () => this.ask(() => this.rest);
  controllerProperties: Linstor['controllerProperties'] = () => this.ask(() => this.client.controllerProperties());
  resources: Linstor['resources'] = async () =>
    (await this.ask(() => this.client.resources())).map((one) =>
      withReport(one, this.reported.get(`${one.name} ${one.node_name}`)),
    );

  setProperties: Linstor['setProperties'] = (node, change) => this.ask(() => this.client.setProperties(node, change));
  setControllerProperties: Linstor['setControllerProperties'] = (change) =>
    this.ask(() => this.client.setControllerProperties(change));
  setDefinitionProperties: Linstor['setDefinitionProperties'] = (name, change) =>
    this.ask(() => this.client.setDefinitionProperties(name, change), `modify ${name}`);
  lose: Linstor['lose'] = (node) => this.ask(() => this.client.lose(node), `lose ${node}`);
  autoplace: Linstor['autoplace'] = (name, count, nodes) =>
    this.ask(() => this.client.autoplace(name, count, nodes), `place ${name} ${count} times`);
  deletePool: Linstor['deletePool'] = (node, pool) =>
    this.ask(() => this.client.deletePool(node, pool), `delete pool ${pool} of ${node}`);
  restore: Linstor['restore'] = (node) =>
    this.ask(() => (this.restores ? this.client.restore(node) : [entry('success', 0, 'restored')]), `restore ${node}`);

  addOwnRemote: Linstor['addOwnRemote'] = () => this.ask(() => undefined);
  copySnapshot: Linstor['copySnapshot'] = (remote, snapshot, nodes) =>
    this.ask(() => (this.stored.copy(remote, snapshot, nodes), []), `copy ${snapshot.name} to ${nodes.to}`);
  deleteSnapshotCopy: Linstor['deleteSnapshotCopy'] = ({ name }, node) =>
    this.ask(() => (this.stored.deleteCopy(name, node), []), `delete ${name} on ${node}`);

  async evacuate(node: string): Promise<LinstorEntry[]> {
    await this.ask(() => void this.find(node).node.flags.add('EVACUATE'), `evacuate ${node}`);
    let answer = this.answers.shift();
    if (!answer && this.startTime > 0) this.clock.after(this.startTime, () => void this.move(node));
    else answer ??= await this.move(node);
    if (this.answerTime > 0) await this.clock.delay(Math.min(this.answerTime, CLIENT_TIMEOUT));
    if (this.answerTime > CLIENT_TIMEOUT) throw new LinstorUnreachable('no answer within 300 s');
    return answer ?? [];
  }

  private async move(node: string): Promise<LinstorEntry[]> {
    const answer = await this.client.evacuate(node);
    if (this.find(node).props['CopyAllSnapsOnEvacuate'] !== 'false' && this.rest >= '1.27')
      for (const { from, to } of this.model.cluster.migrations)
        if (from.node.name === node) this.stored.damage(to.definition.name, to.node.name);
    return answer;
  }

  private async ask<T>(answer: () => T | Promise<T>, write?: string): Promise<T> {
    if (this.down) throw new LinstorUnreachable('connection refused');
    if (write !== undefined) this.writes.push(write);
    // A test may have changed the model.
    this.simulated.update();
    return answer();
  }
}

function withReport(replica: LinstorResource, { disk, ...reported }: Reported = {}): LinstorResource {
  for (const volume of disk === undefined ? [] : (replica.volumes ?? [])) volume.state = { disk_state: disk! };
  return Object.assign(replica, reported);
}

export function entry(severity: LinstorEntry['severity'], number: number, message: string): LinstorEntry {
  return { code: BigInt(number), severity, number, message };
}

export function diskful(name: string, node: string, kib: number, disk: string): LinstorResource {
  return {
    name,
    node_name: node,
    state: { in_use: false },
    layer_object: { type: 'DRBD', drbd: { connections: {} } },
    volumes: [
      {
        volume_number: 0,
        storage_pool_name: POOL,
        provider_kind: 'LVM',
        allocated_size_kib: kib,
        state: { disk_state: disk },
      },
    ],
  };
}

import assert from 'node:assert/strict';
import { recoverEtcd } from '../../../operations/src/etcd/recoverEtcd';
import { TalosError } from '../../../operations/src/clients/talos';
import { VirtualClock } from '../support/virtualClock';

type Answer = Error | undefined;

/** A machine with prepared answers for each call. The last one is repeated. */
class Machine {
  readonly calls: string[] = [];
  readonly up: Answer[] = [undefined];
  readonly takes: Answer[] = [undefined];
  readonly runs: (Error | string[])[] = [['c1']];
  service = 'Running';
  /** Talos 1.15 reports it. */
  membership: Record<string, string> | undefined;
  onRecover = (): void => undefined;
  uuid = 'of-c1';

  private next<T>(answers: T[]): T {
    const [first] = answers;
    return answers.length > 1 ? (answers.shift() as T) : (first as T);
  }

  private async reply(call: string, answers: Answer[]): Promise<void> {
    this.calls.push(call);
    const error = this.next(answers);
    if (error) throw error;
    return Promise.resolve();
  }

  async machineStatus() {
    await this.reply('status', this.up);
    return { stage: 'booting', ready: false, unmet: [] };
  }

  recoverEtcd(_address: string, snapshot: string): Promise<void> {
    this.onRecover();
    return this.reply(`recover ${snapshot}`, this.takes);
  }

  etcdMembers() {
    const found = this.next(this.runs);
    if (found instanceof Error) return Promise.reject(found);
    return Promise.resolve(found.map((hostname) => ({ id: 'abc', hostname, peerUrls: [], learner: false })));
  }

  systemUuid(): Promise<string> {
    return Promise.resolve(this.uuid);
  }

  specs(_address: string, kind: string): Promise<Record<string, string>[]> {
    return Promise.resolve(kind === 'etcdmembershipstatuses' && this.membership ? [this.membership] : []);
  }

  version(): Promise<string> {
    return Promise.resolve(this.membership ? 'v1.15.0' : 'v1.14.9');
  }

  usedBytes(): Promise<number> {
    return Promise.reject(new Error('lstat /var/lib/etcd/member: no such file or directory'));
  }

  serviceState(): Promise<string> {
    return Promise.resolve(this.service);
  }
}

const away = new TalosError('unreachable', 'connection refused');
const other = (words: string) => new TalosError('other', words);

describe('restoring etcd from a snapshot', () => {
  let clock: VirtualClock;
  let machine: Machine;
  let lines: string[];

  beforeEach(() => {
    clock = new VirtualClock();
    machine = new Machine();
    lines = [];
  });

  const recover = (): Promise<void> =>
    clock.run(
      recoverEtcd({
        ...{ talos: machine, name: 'c1', address: '10.0.0.1', snapshot: '/etcd.db', timeout: 60, clock },
        uuid: 'of-c1',
        signal: new AbortController().signal,
        report: (line) => void lines.push(line),
      }),
    );

  const stopped = (message: RegExp) => assert.rejects(recover(), { name: 'Refusal', message });

  const recoveries = () => machine.calls.filter((call) => call.startsWith('recover')).length;

  it('sends the snapshot to no other machine', async () => {
    machine.uuid = 'of-c2';
    await stopped(/Another machine has the address of c1/);
    assert.equal(recoveries(), 0);
  });

  it('waits until the machine accepts the snapshot, and until etcd runs', async () => {
    machine.up.unshift(away, new TalosError('foreign', 'x509: certificate signed by unknown authority'));
    machine.takes.unshift(other('code = FailedPrecondition desc = etcd service is not ready for recovery yet'));
    machine.runs.unshift(away, [], ['c2']);
    await recover();
    assert.equal(recoveries(), 2);
    assert.equal(machine.calls[0], 'status');
    assert.match(lines.join('\n'), /c1 accepted the snapshot[^]*etcd runs from the snapshot/);
  });

  for (const words of [
    'code = AlreadyExists desc = etcd data directory is not empty',
    'etcd data directory is not empty',
  ])
    it(`does not restore it twice: ${words}`, async () => {
      machine.takes.unshift(other(words));
      await recover();
      assert.equal(recoveries(), 1);
      assert.match(lines.join('\n'), /an earlier run restored the snapshot/);
    });

  it('does not retry if the machine rejects the snapshot', async () => {
    machine.takes.unshift(other('snapshot file integrity check failed'));
    await stopped(/refused .*integrity/);
    assert.equal(recoveries(), 1);
  });

  it('reports the state of the etcd service if the snapshot is invalid', async () => {
    machine.runs.splice(0, 1, away);
    machine.onRecover = () => void (machine.service = 'Failed: error recovering from the snapshot: invalid database');
    await stopped(/cannot start .*c1 \(Failed: .*invalid database/);
  });

  it('continues if the etcd service is Failed only for a moment', async () => {
    machine.runs.unshift(away);
    machine.onRecover = () => void (machine.service = 'Failed: context canceled');
    clock.after(1_000, () => void (machine.service = 'Running'));
    await recover();
    assert.match(lines.join('\n'), /etcd runs from the snapshot/);
  });

  const refused = { phase: 'joining', error: 'failed to recover etcd from the snapshot: invalid database' };

  it('reports at once that Talos 1.15 cannot use the snapshot, although it lists no service', async () => {
    machine.runs.splice(0, 1, away);
    machine.membership = { phase: 'joining' };
    machine.onRecover = () => void (machine.membership = refused);
    await stopped(/cannot start .*c1 \(joining: .*invalid database/);
  });

  it('does not blame a second snapshot for the failure that Talos 1.15 still reports of the first', async () => {
    machine.runs.unshift(away, away, away);
    machine.membership = refused;
    await recover();
    assert.match(lines.join('\n'), /etcd runs from the snapshot/);
  });

  it('fails if the machine never answers', async () => {
    machine.up.splice(0, 1, away);
    await stopped(/not accept .* 60 s: connection refused/);
    assert.equal(recoveries(), 0);
  });
});

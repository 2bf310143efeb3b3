import assert from 'node:assert/strict';
import type { NodeMachine } from '../../../operations/src/clients/ownMachine';
import { TalosError } from '../../../operations/src/clients/talos';
import { UnexpectedOutput } from '../../../operations/src/clients/talosOutput';
import { NotAtItsAddress, proveMachine, writeTo } from '../../../operations/src/clients/talosWrites';

const UUID = '4c4c4544-0042-3510-8052-b4c04f4a4e32';
const BYTE_SWAPPED = '44454c4c-4200-1035-8052-b4c04f4a4e32';
const OF_MANY_BOARDS = '03000200-0400-0500-0006-000700080009';
const W1: NodeMachine = { name: 'w1', address: '10.0.0.1', uuid: UUID };

/** The machine at every address. */
class Machine {
  readonly requests: string[] = [];
  failure: Error | undefined;

  constructor(
    public uuid: string | Error = UUID,
    private readonly nodename = 'w1',
  ) {}

  async systemUuid(): Promise<string> {
    this.requests.push('uuid');
    if (this.uuid instanceof Error) throw this.uuid;
    return this.uuid;
  }

  async specs(): Promise<Record<string, unknown>[]> {
    return [{ nodename: this.nodename }];
  }

  async restartKubelet(): Promise<void> {
    if (this.failure) throw this.failure;
    this.requests.push('restart');
  }

  async reboot(): Promise<void> {
    this.requests.push('reboot');
  }
}

const restart = (talos: Machine, node = W1) => writeTo({ talos, node }, 'restartKubelet');

describe('a write to Talos', () => {
  it('does not reach another machine at the address of its node', async () => {
    const talos = new Machine(BYTE_SWAPPED);
    await assert.rejects(restart(talos), /Another machine has the address of w1, 10\.0\.0\.1, and was not changed/);
    assert.deepEqual(talos.requests, ['uuid']);
  });

  it('is not sent if the machine does not show its UUID', async () => {
    for (const silence of [new TalosError('unreachable', 'timeout'), new UnexpectedOutput('no UUID')]) {
      const talos = new Machine(silence);
      await assert.rejects(restart(talos), TalosError);
      assert.deepEqual(talos.requests, ['uuid']);
    }
  });

  it('costs one request in each boot', async () => {
    const talos = new Machine();
    await proveMachine(talos, W1, 'first');
    await restart(talos);
    await proveMachine(talos, W1, 'first');
    await writeTo({ talos, node: W1 }, 'reboot', 'default');
    await restart(talos);
    await restart(talos);
    assert.deepEqual(talos.requests, ['uuid', 'restart', 'reboot', 'uuid', 'restart', 'restart']);
  });

  it('asks again after a boot that it has not caused, and after a lost connection', async () => {
    const talos = new Machine();
    await proveMachine(talos, W1, 'first');
    talos.uuid = 'of-w2';
    await assert.rejects(proveMachine(talos, W1, 'second'), NotAtItsAddress);
    Object.assign(talos, { uuid: UUID, failure: new TalosError('unreachable', 'refused') });
    await assert.rejects(restart(talos), TalosError);
    Object.assign(talos, { uuid: 'of-w2', failure: undefined });
    await assert.rejects(restart(talos), NotAtItsAddress);
  });

  it('does not take the proof of one node for that of another', async () => {
    const talos = new Machine();
    await restart(talos);
    await assert.rejects(restart(talos, { ...W1, name: 'w2', uuid: 'of-w2' }), NotAtItsAddress);
  });

  it('checks the lease after the proof', async () => {
    const talos = new Machine();
    const fence = (send: () => Promise<void>) => (talos.requests.push('lease'), send());
    await writeTo({ talos, node: W1, fence }, 'restartKubelet');
    assert.deepEqual(talos.requests, ['uuid', 'lease', 'restart']);
  });

  describe('of a physical machine', () => {
    const metal = (uuid: string): NodeMachine => ({ ...W1, uuid, metal: true });

    it('accepts its UUID in the other byte order', () => restart(new Machine(BYTE_SWAPPED), metal(UUID)));

    it("goes by the node's name if the firmware has no UUID", async () => {
      for (const [shown, recorded] of [
        [new UnexpectedOutput('no UUID'), UUID],
        ['00000000-0000-0000-0000-000000000000', UUID],
        [UUID, OF_MANY_BOARDS],
      ] as const) {
        await restart(new Machine(shown), metal(recorded));
        await assert.rejects(restart(new Machine(shown, 'w2'), metal(recorded)), NotAtItsAddress);
      }
    });

    it('does not go by the name if both have a UUID', () =>
      assert.rejects(restart(new Machine('2382c358-bf9a-4ca5-9a99-7220a50eda78'), metal(UUID)), NotAtItsAddress));
  });
});

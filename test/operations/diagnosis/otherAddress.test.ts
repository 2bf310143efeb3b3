import assert from 'node:assert/strict';
import { causesOf } from '../../../operations/src/diagnosis/causes';
import type { Member } from '../../../operations/src/diagnosis/facts';
import { readFacts } from '../../../operations/src/diagnosis/readFacts';
import { World } from '../support/world';
import { viewWith } from '../support/view';

const NAMES = ['c1', 'w1', 'w2'];

describe('a node with another address', () => {
  let world: World;
  beforeEach(() => (world = new World()));

  const addressOf = (name: string): string => world.inputs(name).node.address;

  /** The machines get these addresses, and their kubelets report them. */
  function move(addresses: Record<string, string>): void {
    for (const [name, to] of Object.entries(addresses)) {
      world.simulated.machines.of(name)!.address = to;
      report(name, to);
    }
  }

  function report(name: string, address: string): void {
    world.kubernetes.at(`/api/v1/nodes/${name}`).status.addresses = [{ type: 'InternalIP', address }];
  }

  async function causes(more: Partial<Member> = {}, known = {}) {
    const members = NAMES.map((name): Member => {
      const { role, address, uuid } = world.inputs(name).node;
      return { name, role, address, uuid, mac: `MAC-${name}`, mayUseDhcp: true, ...(name === 'w1' && more) };
    });
    const { kubernetes, talos, proxmox } = world;
    const expected = { members, leaseNamespace: 'kube-system', isInSubnet: (one: string) => one.startsWith('10.') };
    const facts = await readFacts(
      viewWith({ kubernetes, talos, proxmox, apiServers: talos.apiServers }),
      expected,
      known,
    );
    return causesOf(facts).filter(({ cause }) => cause.kind === 'other address');
  }

  it('is named with that address, and with the MAC address to reserve', async () => {
    move({ w1: '10.9.9.9' });
    const [cause, ...others] = await causes();
    assert.deepEqual([cause?.code, cause?.node, others], ['other-address', 'w1', []]);
    assert.equal(cause?.message, `w1 has the address 10.9.9.9 instead of ${addressOf('w1')}.`);
    assert.ok(
      cause.next.text.includes(`reserve ${addressOf('w1')} for the MAC address MAC-w1 of w1.`),
      cause.next.text,
    );
  });

  it('is found without the Kubernetes API if it has the address of another node', async () => {
    move({ w1: addressOf('w2'), w2: addressOf('w1') });
    const [first, second] = await causes({}, { kubernetes: { trouble: 'no route' } });
    assert.equal(
      first?.message,
      `w1 has the address ${addressOf('w2')} instead of ${addressOf('w1')}, which w2 has now.`,
    );
    assert.equal(first.next.text, second?.next.text);
    assert.match(first.next.text, /MAC-w1 of w1 and .* MAC-w2 of w2/);
  });

  describe('while the Kubernetes API is down with it', () => {
    async function withAgent(answer: () => Promise<unknown>) {
      move({ c1: '192.168.178.20' });
      const { name, role, address, uuid, vmId, host } = world.inputs('c1').node;
      const members = [{ name, role, address, uuid, vm: { vmId, host }, mac: 'BC:24:11:00:00:01', mayUseDhcp: true }];
      const { kubernetes, talos, proxmox } = world;
      const call = (_: string, path: string) => (path.includes('/agent/') ? answer() : Promise.resolve([]));
      Object.assign(proxmox, { writer: { call } });
      const clients = { kubernetes, talos, proxmox, apiServers: talos.apiServers };
      return causesOf(
        await readFacts(viewWith(clients), { members, leaseNamespace: '' }, { kubernetes: { trouble: 'no route' } }),
      );
    }

    it('is found by its guest agent, also in the subnet of a new router', async () => {
      const link = (mac: string, address: string) => ({
        'hardware-address': mac,
        'ip-addresses': [{ 'ip-address': address, 'ip-address-type': 'ipv4', prefix: 24 }],
      });
      const result = [link('aa:00:00:00:00:01', '10.244.0.1'), link('bc:24:11:00:00:01', '192.168.178.20')];
      const found = await withAgent(() => Promise.resolve({ result }));
      assert.deepEqual(
        found.map(({ message }) => message),
        [`c1 has the address 192.168.178.20 instead of ${addressOf('c1')}.`],
      );
    });

    it('is the first guess without a guest agent', async () => {
      const [cause] = await withAgent(() => Promise.reject(new Error('QEMU guest agent is not running')));
      assert.match(cause?.next.text ?? '', /^If a console shows another address, reserve .* BC:24:11:00:00:01 of c1 /);
    });
  });

  it('needs no reservation if another machine has taken its static address', async () => {
    world.machine('w1').vm.uuid = 'of-a-stranger';
    const [cause] = await causes({ mayUseDhcp: false }, { kubernetes: { trouble: 'no route' } });
    assert.match(cause?.message ?? '', /^w1 cannot be reached, because another machine \(UUID of-a-stranger\) has its/);
    assert.equal(cause?.next.text, 'Give that machine another address, or switch it off.');
  });

  it('is no cause while its machine answers at its own address, too', async () => {
    report('w1', '10.9.9.9');
    assert.deepEqual(await causes(), []);
  });

  it('is no cause if its kubelet uses another network', async () => {
    report('w1', '172.16.0.1');
    world.machine('w1').reachable = false;
    assert.deepEqual(await causes(), []);
  });

  it('is no cause if the stack file gives it that address', async () => {
    move({ w1: '10.9.9.9' });
    assert.deepEqual(await causes({ nextAddress: '10.9.9.9' }), []);
  });
});

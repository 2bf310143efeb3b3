import assert from 'node:assert/strict';
import { guestAddresses } from '../../../driver/plan/rules/guestAddresses';
import { usedAddresses } from '../../../operations/src/preflight/rules/cluster/usedAddresses';
import { signOfUse, type SignOfUse } from '../../../operations/src/clients/neighbours';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import type { ConnectionResult } from '../../../operations/src/clients/tcp';

type Change = Parameters<typeof usedAddresses>[0][number];

const VIP = '192.168.1.10';
const noArp = async (): Promise<Map<string, string>> => new Map();
const delay = (): Promise<void> => Promise.resolve();

describe('operations/src/preflight/rules/cluster/usedAddresses', () => {
  const added = { name: 'w4', action: 'add', address: '192.168.1.20', vm: {} } as const;
  const found = async (open: number[], change: Change = added, at: string = added.address, vip?: string) => {
    const connect = async (address: string, port: number): Promise<ConnectionResult> =>
      address === at && open.includes(port) ? 'accepted' : 'no answer';
    const ports = { signOfUse: (address: string) => signOfUse(address, connect, noArp), delay };
    return (await usedAddresses([change], { vip, macs: [] }, ports)).flatMap(({ code, message }) => [
      code,
      /port \d+/.exec(message)?.[0],
    ]);
  };

  it('warns of an address that Proxmox gives to a guest that is off', async () => {
    const configs: Record<string, object> = {
      'qemu/1': { ipconfig1: 'ip=192.168.1.20/24,gw=192.168.1.22' },
      'lxc/2': { net0: 'name=eth0,bridge=vmbr0,ip=192.168.1.21/24' },
      'qemu/3': { ipconfig0: 'ip=192.168.1.22/24' },
    };
    const get = (path: string) => {
      const config = configs[/\w+\/\d+/.exec(path)?.[0] ?? ''];
      return config ? Promise.resolve(config) : Promise.reject(new ProxmoxError('the host is down', 595));
    };
    const listed = [{}, { container: true as const }, { template: true }, {}].map((kind, index) => ({
      ...{ vmid: index + 1, name: 'nas', host: 'pve', template: false, running: false, memory: 0 },
      ...kind,
    }));
    const guests = () => guestAddresses({ get } as never, listed);
    const changes = [20, 21, 22].map((last) => ({ ...added, name: `w${last}`, address: `192.168.1.${last}` }));
    const ports = { signOfUse: () => Promise.resolve(undefined), delay };
    const findings = await usedAddresses(changes, { vip: undefined, macs: [], guests }, ports);
    assert.deepEqual(
      findings.map(({ severity, node, message = '' }) => [severity, node, /when (.*) runs/.exec(message)?.[1]]),
      [
        ['warning', 'w20', 'VM 1 (nas)'],
        ['warning', 'w21', 'container 2 (nas)'],
      ],
    );
  });

  it('blocks a new node with the address of another device, for example the NAS', async () => {
    assert.deepEqual(await found([443]), ['address-in-use', 'port 443']);
    assert.deepEqual(await found([]), []);
  });

  it('ignores a VPN that answers for every address, and the machine of a node that exists', async () => {
    assert.deepEqual(await found([9, 22, 80, 443, 445]), []);
    assert.deepEqual(await found([443], { ...added, action: 'replace' }), []);
    assert.deepEqual(await found([443], { ...added, vm: { name: 'w4' } }), []);
  });

  it('blocks a node that gets the address of another one, for example if two nodes swap them', async () => {
    const moved = { ...added, action: 'replace', vm: { name: 'w4' } } as const;
    assert.deepEqual(await found([50000], { ...moved, vm: { ...moved.vm, address: '192.168.1.21' } }), [
      'address-in-use',
      'port 50000',
    ]);
    assert.deepEqual(await found([50000], { ...moved, vm: { ...moved.vm, address: added.address } }), []);
  });

  it('blocks a copied stack file with an address or the VIP of the first cluster', async () => {
    assert.deepEqual(await found([50000]), ['address-in-use', 'port 50000']);
    assert.deepEqual(await found([6443], added, VIP, VIP), ['address-in-use', 'port 6443']);
    // The cluster exists: it answers itself.
    assert.deepEqual(await found([6443], added, VIP), []);
    assert.deepEqual(await found([6443], { ...added, vm: { name: 'w4' } }, VIP), []);
  });

  it('sees a device behind NAT that drops port 22 and refuses the rest, but no firewall that refuses SSH', async () => {
    const sign = (ssh: ConnectionResult, rest: ConnectionResult): Promise<SignOfUse | undefined> =>
      signOfUse(added.address, async (_, port) => (port === 22 ? ssh : rest), noArp);
    assert.deepEqual(await sign('no answer', 'refused'), { kind: 'refuses' });
    assert.equal(await sign('refused', 'no answer'), undefined);
  });

  it('blocks for a quiet device, but not for an old ARP entry or a router that answers for all', async () => {
    const severities = async (signs: SignOfUse[], vip?: string): Promise<string> => {
      const ports = { signOfUse: async () => signs.shift(), delay };
      return (await usedAddresses([added], { vip, macs: ['OWN'] }, ports)).map(({ severity }) => severity).join();
    };
    const [refuses, other, own] = [
      { kind: 'refuses' },
      { kind: 'arp', mac: 'a' },
      { kind: 'arp', mac: 'own' },
    ] as const;
    assert.equal(await severities([refuses], VIP), 'blocker');
    assert.equal(await severities([other, other]), 'blocker');
    assert.equal(await severities([other]), '');
    assert.equal(await severities([own, own]), '');
    assert.equal(await severities([refuses, refuses], VIP), 'warning,warning');
  });
});

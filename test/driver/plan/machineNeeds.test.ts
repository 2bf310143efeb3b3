import assert from 'node:assert/strict';
import { validate } from '../../../config/validate';
import { endpointFindings } from '../../../driver/plan/rules/endpoint';
import { EMPTY_PLAN, type PlannedNode } from '../../../driver/plan/rollPlan';
import { preflightRequest } from '../../../driver/plan/preflightRequest';
import { neededPrivileges } from '../../../config/machines/privileges';
import { readSite } from '../../../operations/src/clients/proxmox/inventory';
import { missingDevices } from '../../../operations/src/preflight/rules/proxmox/hostDevices';
import { twoHosts } from '../../support/two-hosts';
import { wantedVmOf } from '@prox-ops/operations/preflight/request';

describe('what the machines of a stack file need', () => {
  const config = validate(
    twoHosts({
      'cluster.mtu': 9000,
      'proxmox.pool': 'k8s',
      'nodes.work-1.usb': ['zigbee'],
      'nodes.work-1.vm.virtiofs': [{ mapping: 'media' }],
      'nodes.work-1.hardware.dataDisk': [10, { size: 10, storage: 'zfs' }],
    }),
  );

  it('includes privileges on mappings, the pool, each storage and the owner of each data disk', () => {
    const paths = neededPrivileges(config).map(({ path }) => path);
    for (const path of ['/mapping/usb/zigbee', '/mapping/dir/media', '/pool/k8s', '/storage/zfs', '/vms/2000102'])
      assert.ok(paths.includes(path), path);
  });

  it('blocks a replacement while Proxmox lacks a mapping, the pool or the MTU', async () => {
    const node = {
      name: 'work-1',
      role: 'worker',
      vmId: 102,
      action: 'replace',
      differences: [],
      vm: {},
    } as unknown as PlannedNode;
    const [change] = preflightRequest({ ...EMPTY_PLAN, nodes: [node] }, config).changes;
    const missing = async (host: string, pool: string, mtu?: string): Promise<unknown[]> => {
      const answers: Record<string, object[]> = {
        '/cluster/resources': [
          { type: 'node', node: 'thor', status: 'online' },
          { type: 'pool', pool },
        ],
        '/cluster/mapping/usb': [{ id: 'zigbee', map: [`id=10c4:ea60,node=${host}`] }],
        '/cluster/mapping/dir': [{ id: 'media', map: [`node=${host},path=/srv`] }],
        '/nodes/thor/network?type=any_bridge': [{ iface: 'vmbr0', type: 'bridge', mtu }],
      };
      const site = await readSite({ get: <T>(path: string) => Promise.resolve((answers[path] ?? []) as T) });
      return missingDevices(site, { ...change!, ...wantedVmOf(change!)! }).map(({ code, object }) => [code, object]);
    };
    assert.deepEqual(await missing('thor', 'k8s', '9000'), []);
    assert.deepEqual(await missing('odin', 'other'), [
      ['mapping-missing', 'USB mapping zigbee'],
      ['mapping-missing', 'directory mapping media'],
      ['pool-missing', 'pool k8s'],
      ['bridge-mtu-too-small', 'bridge vmbr0 on thor'],
    ]);
  });

  it('keeps a control plane at the address of the endpoint, and warns before it is away', () => {
    const own = validate(twoHosts({ 'cluster.vip': undefined }));
    const change = { name: 'ctrl-1', role: 'controlplane', vm: { address: '10.0.0.1' } } as const;
    const found = (address: string, of = own): string[] =>
      endpointFindings([{ ...change, address }], of).map(({ severity }) => severity);
    assert.deepEqual([found('10.0.0.1'), found('10.0.0.5'), found('10.0.0.5', config)], [[], ['blocker'], []]);
    own.cluster.endpoint = 'https://10.0.0.1:6443';
    own.nodes['work-1']!.role = 'controlplane';
    assert.deepEqual([found('10.0.0.1'), found('10.0.0.5')], [['warning'], ['blocker']]);
  });
});

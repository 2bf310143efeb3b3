import assert from 'node:assert/strict';
import { TalosError } from '../../../operations/src/clients/talos';
import { awaitEmptyEtcd, type BootstrapClients } from '../../../operations/src/etcd/firstBootstrap';
import { VirtualClock } from '../support/virtualClock';

const EMPTY = 'lstat /var/lib/etcd/member: no such file or directory';

describe('the first bootstrap of etcd', () => {
  /** `usage` is the error for its data directory. */
  type Answers = { service?: string | Error; usage?: string; hasVm?: boolean };

  function guard(...answers: Answers[]): Promise<void> {
    const controlPlanes = answers.map((_, vmId) => ({ name: `c${vmId + 1}`, address: `${vmId}`, vmId }));
    const of = (id: string | number) => ({ service: 'Preparing', usage: EMPTY, hasVm: true, ...answers[Number(id)] });
    const machines: BootstrapClients = {
      talos: {
        serviceState: async (address) => {
          const { service } = of(address);
          return service instanceof Error ? Promise.reject(service) : service;
        },
        usedBytes: async (address) => (of(address).usage ? Promise.reject(new Error(of(address).usage)) : 4096),
        maintenanceStatus: async () => ({ stage: 'maintenance', ready: true, unmet: [] }),
      },
      proxmox: { vm: async (vmid) => (of(vmid).hasVm ? { vmid, name: '', host: '', uuid: '' } : undefined) },
    };
    const clock = new VirtualClock();
    const waiting = { clock, timeout: 60, report: () => undefined };
    return clock.run(awaitEmptyEtcd({ first: controlPlanes[0]!, controlPlanes }, machines, waiting));
  }

  const silent = new TalosError('unreachable', 'no route to host');

  it('begins if the other control planes are empty, in maintenance mode, or not created yet', () =>
    guard({}, {}, { service: new TalosError('foreign', 'x509') }, { service: silent, hasVm: false }));

  it('is refused if any control plane has data, although its etcd does not run', () =>
    assert.rejects(guard({}, { service: 'Failed', usage: '' }), /c2 already has the data of etcd/));

  it('does not begin while a control plane may have data', async () => {
    const unmounted = 'Waiting: Waiting for volume "ETCD" to be mounted';
    for (const unknown of [{ service: silent }, { usage: 'EOF' }, { service: unmounted }])
      await assert.rejects(guard({}, unknown), /c2 has not shown whether it has data/);
  });

  it('says what the first control plane waits for', () =>
    assert.rejects(guard({ service: 'Waiting: Waiting for time sync' }), /c1 cannot start it yet .*time sync/));
});

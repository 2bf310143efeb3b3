import assert from 'node:assert/strict';
import { TalosError } from '../../../operations/src/clients/talos';
import { awaitEmptyEtcd, type BootstrapClients } from '../../../operations/src/etcd/firstBootstrap';
import { VirtualClock } from '../support/virtualClock';

const EMPTY = 'lstat /var/lib/etcd/member: no such file or directory';

describe('the first bootstrap of etcd', () => {
  /** `usage` is the error for its data directory. */
  type Answers = { membership?: Record<string, string>[]; service?: string | Error; usage?: string; hasVm?: boolean };

  function guard(...answers: Answers[]): Promise<void> {
    const controlPlanes = answers.map((_, vmId) => ({ name: `c${vmId + 1}`, address: `${vmId}`, vmId }));
    const of = (id: string | number) => ({ service: 'Preparing', usage: EMPTY, hasVm: true, ...answers[Number(id)] });
    const machines: BootstrapClients = {
      talos: {
        version: async (address) => (of(address).membership ? 'v1.15.0' : 'v1.14.9'),
        specs: async (address) => of(address).membership ?? [],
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

  it('begins again after a bootstrap that has stopped the service, and got no further', () =>
    guard({ service: 'Finished: Bootstrap requested' }));

  it('says what the first control plane waits for', () =>
    assert.rejects(guard({ service: 'Waiting: Waiting for time sync' }), /c1 cannot start it yet .*time sync/));

  describe('with Talos 1.15', () => {
    const service = new TalosError('other', 'service "etcd" is not registered on any nodes');
    const reports = (...membership: Record<string, string>[]): Answers => ({ service, membership });
    const joining = reports({ phase: 'joining', error: 'error adding member: connection refused' });

    it('begins when all control planes wait to join, although none lists the service', () =>
      guard(joining, joining, {}));

    it('does not take a missing service or directory for an empty disk', async () => {
      for (const unknown of [reports(), reports({ phase: 'preparing' }), reports({ phase: 'of a later release' })])
        await assert.rejects(guard(joining, unknown), /c2 has not shown whether it has data/);
    });

    it('is refused if a control plane has accepted a bootstrap, and still pulls the image of etcd', () =>
      assert.rejects(guard(joining, { membership: [{ phase: 'member' }] }), /c2 already has the data of etcd/));

    it('is refused if a control plane has been a learner, or still leaves', async () => {
      for (const used of [{ phase: 'joining', memberID: 'a1' }, { phase: 'learner' }, { phase: 'leaving' }] as Record<
        string,
        string
      >[])
        await assert.rejects(guard(joining, reports(used)), /c2 already has the data of etcd/);
    });

    it('does not begin on a machine that has left, which Talos would refuse', () =>
      assert.rejects(guard(reports({ phase: 'left' })), /c1 cannot start it yet .*until the next boot/));
  });
});

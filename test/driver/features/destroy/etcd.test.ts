import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { planCluster, targetOf } from '../../../../config/plan';
import { HEALTH_GATE_TYPE, VM_TYPE, StackState } from '../../../../driver/engine/state/state';
import { safeguardEtcd, type SafeguardRequest } from '../../../../driver/features/destroy/etcd';
import { configuration } from '../../../components/support/recording';
import { snapshotOf } from '../../../support/foreign-snapshot';
import { stackWithClients } from '../../../support/stackWithClients';
import { entry, OURS } from '../../../support/usersResources';
import { temporaryFolder } from '../../../tools/fakes';

describe('the etcd snapshot of a teardown', () => {
  const folder = temporaryFolder();
  const config = configuration();
  const { nodes, controlPlanes } = planCluster(config);
  const ofNodes = nodes.flatMap(({ name }) => {
    const node = entry(OURS.cluster, 'prox-ops:node:TalosNode', name);
    return [node, entry(node, VM_TYPE, `${name}-vm`), entry(node, HEALTH_GATE_TYPE, `${name}-health`)];
  });
  const outputs = { ...OURS.stack, outputs: { kubeconfig: 'clusters: []', talosconfig: 'context: test' } };
  const WHOLE = [outputs, OURS.cluster, OURS.controlPlane, OURS.bootstrap, ...ofNodes];
  const HALF_DELETED = WHOLE.filter(({ type }) => type !== HEALTH_GATE_TYPE);
  const down = () => Promise.reject(new TalosError('unreachable', 'no answer'));
  const DOWN = { etcdStatus: down, serviceState: down };
  let saves = 0;

  function safeguard(talos: object = {}, request: Partial<SafeguardRequest> = {}, resources = WHOLE) {
    const healthy = {
      etcdStatus: async (address: string) => ({ raftAppliedIndex: address === controlPlanes[1]!.address ? 9 : 5 }),
      version: async () => 'v1.13.0',
      serviceState: async () => 'Running',
      etcdSnapshot: async (_: string, file: string) =>
        writeFileSync(file, snapshotOf({ kubelets: { [`n${saves++}`]: 'v1.34.1' } })),
    };
    const stack = stackWithClients(resources, { talos: { ...healthy, ...talos }, proxmox: { vm: async () => ({}) } });
    const machines = nodes.map((node) => ({ vmId: targetOf(node).vmId, found: 'ours' as const }));
    const usual = { machines, folder: join(folder.path, String(saves)), earlier: undefined, acceptsLoss: false };
    return safeguardEtcd(stack, config, {
      ...usual,
      state: new StackState({ version: 3, deployment: { resources } }),
      ...request,
    });
  }

  const first = async (begun = false) => ({ begun, snapshot: (await safeguard()).snapshot! });

  it('comes from the member with the newest data', async () => {
    const { snapshot } = await safeguard();
    assert.ok(snapshot?.file.includes(controlPlanes[1]!.name) && existsSync(snapshot.file));
  });

  it('stops the teardown if etcd answers and the download fails, or is damaged', async () => {
    const failing = { etcdSnapshot: () => Promise.reject(new Error('connection reset')) };
    await assert.rejects(safeguard(failing), /Nothing was deleted[^]*connection reset[^]*destroy --lose-etcd/);
    const cut = { etcdSnapshot: async (_: string, file: string) => writeFileSync(file, 'half') };
    await assert.rejects(safeguard(cut), /not a complete etcd snapshot/);
  });

  it('stops the teardown while the control planes exist and do not answer, unless the loss is named', async () => {
    await assert.rejects(safeguard(DOWN), /prox-ops start/);
    const { snapshot, lines } = await safeguard(DOWN, { acceptsLoss: true });
    assert.equal(snapshot, undefined);
    assert.match(lines[0]!, /would be lost/);
  });

  it('is saved also if the loss is named', async () => {
    assert.ok((await safeguard({}, { acceptsLoss: true })).snapshot);
  });

  it('is not needed when the control planes are gone, or etcd has never started', async () => {
    const machines = nodes.map(({ vmId }) => ({ vmId, found: 'gone' as const }));
    assert.equal((await safeguard(DOWN, { machines })).snapshot, undefined);
    assert.equal((await safeguard(DOWN, {}, [OURS.cluster, ...ofNodes])).snapshot, undefined);
  });

  it('stays the first one when an interrupted teardown is repeated, with or without etcd', async () => {
    const earlier = await first();
    for (const talos of [{}, DOWN])
      assert.deepEqual((await safeguard(talos, { earlier }, HALF_DELETED)).snapshot, earlier.snapshot);
  });

  it('is a new one if the cluster has stayed in service, or has run since its rebuild', async () => {
    const earlier = await first();
    assert.notEqual((await safeguard({}, { earlier })).snapshot?.sha256, earlier.snapshot.sha256);
    await assert.rejects(safeguard(DOWN, { earlier }), /--lose-etcd/);
    const rebuilt = await safeguard({}, { earlier: { ...earlier, begun: true } }, HALF_DELETED);
    assert.notEqual(rebuilt.snapshot?.sha256, earlier.snapshot.sha256);
  });

  it('does not rely on a first one that was deleted', async () => {
    const earlier = await first();
    rmSync(earlier.snapshot.file);
    await assert.rejects(safeguard(DOWN, { earlier }, HALF_DELETED), /--lose-etcd/);
  });
});

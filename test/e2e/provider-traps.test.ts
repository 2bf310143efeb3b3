import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { filesAt } from '../../driver/engine/locks/files';
import { stateLocation } from '../../driver/engine/locks/location';
import { LAB_STACK } from '../../lab/inventory/project';
import { reportFigures } from '../../lab/proxmox/reporting';
import { FASTEST } from '../../lab/world/durations';
import { ensureTools, TOOL_NAMES } from '../../tools/index';
import { editStack, generations, powerCut, release, setKey, withEdits } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { assertNoChange, SMALL, useLab } from '../support/lab-suite';
import { type ExportedResource, privateValues, resourcesOf } from '../support/state-secrets';

const VM = 'proxmoxve:index/vmLegacy:VmLegacy';
/** Where k8s-work-1 runs. */
const HOST = 'thor';
/** k8s-ctrl-1. Proxmox moves no VM that uses the data disk of another one. */
const MOVED = 8001;

/** Each test continues with the cluster of the previous one. */
describe('unexpected behaviour of the Pulumi providers', () => {
  let ownSecrets: string[];
  /** Hosts report to the cluster's resource list only when a test makes them, so the list is always stale. */
  const durations = { ...FASTEST, reporting: 24 * 3_600_000 };
  const engine = useLab({ ...SMALL, base: 121, durations });

  before(async () => {
    const file = join(engine.project, 'secrets.yaml');
    const { talosctl } = await ensureTools(TOOL_NAMES);
    await promisify(execFile)(talosctl, ['gen', 'secrets', '-o', file]);
    const { certs, secrets, trustdinfo } = parse(readFileSync(file, 'utf8')) as {
      certs: Record<string, { key: string }>;
      secrets: Record<string, string>;
      trustdinfo: { token: string };
    };
    const keys = Object.values(certs).map(({ key }) => key);
    ownSecrets = [...keys, ...Object.values(secrets), trustdinfo.token];
    setKey(engine, 'talos.importSecrets', file);
    setKey(engine, 'releases.b', { talos: 'v1.12.4', kubernetes: 'v1.34.1' });
  });

  // Proxmox forgets reports after five minutes.
  beforeEach(() => reportFigures(engine.lab.parts.proxmox.site));

  /** Creates a foreign VM with this id, runs `act`, and asserts that the VM was not changed. */
  async function withForeignVm(vmid: number, host: string, act: () => Promise<void>): Promise<void> {
    const { byHand } = engine.lab.parts.proxmox;
    const options = { cores: '1', memory: '1024', scsi0: 'local-lvm:8', net0: 'virtio,bridge=vmbr1' };
    byHand.create({ name: 'nas', vmid, host, options, running: true });
    const before = structuredClone(engine.lab.parts.proxmox.hardware(vmid));
    await act();
    assert.deepEqual(engine.lab.parts.proxmox.hardware(vmid), before);
    assert.equal(engine.lab.parts.proxmox.running(vmid), true);
    const ids = (await vmsInState()).map(({ outputs }) => outputs?.vmId);
    assert.equal(ids.includes(vmid), false, 'the state has the foreign VM');
    byHand.stop(vmid);
    byHand.remove(vmid);
  }

  function hostOf(vmid: number): string | undefined {
    return engine.lab.status().vms.find((vm) => vm.vmid === vmid)?.host;
  }

  /** The killed run was also creating another resource. */
  async function addPendingOperation(): Promise<void> {
    const location = stateLocation(engine.lab.processEnvironment()['PULUMI_BACKEND_URL'] ?? '', '');
    const files = filesAt(location ?? assert.fail());
    const path = `.pulumi/stacks/prox-ops/${LAB_STACK}.json`;
    const state = JSON.parse((await files.read(path)) ?? '') as {
      checkpoint: { latest: { pending_operations: object[] } };
    };
    const type = 'random:index/randomId:RandomId';
    const resource = { urn: `urn:pulumi:${LAB_STACK}::prox-ops::${type}::other`, type, custom: true };
    state.checkpoint.latest.pending_operations.push({ type: 'creating', resource });
    await files.write(path, JSON.stringify(state));
  }

  async function vmsInState(): Promise<ExportedResource[]> {
    return resourcesOf((await engine.pulumi(['stack', 'export'])).stdout).filter(({ type }) => type === VM);
  }

  it('names a missing privilege before anything is built', async () => {
    engine.lab.faults.set('privilege-missing', 'VM.Config.CDROM');
    for (const command of [['config', 'check', '--online'], ['up']])
      assert.match(
        await engine.exits(2, ...command),
        /pveum role modify ProxOps --append 1 --privs "VM\.Config\.CDROM"/,
      );
    assert.deepEqual(engine.lab.status().vms, []);
    engine.lab.faults.clear();
  });

  it('does not take over a foreign VM with the id of a template', () =>
    withForeignVm(9000, 'baldar', async () => {
      const up = await engine.proxOps('up');
      assert.notEqual(up.code, 0);
      assert.match(up.output, /VM id 9000.*nas.*baldar/);
      const preview = await engine.pulumi(['preview']);
      assert.notEqual(preview.code, 0);
      assert.match(preview.output, /VM id 9000.*nas/);
    }));

  it('does not take over a foreign VM with the id of a node', () =>
    withForeignVm(8004, HOST, async () => {
      const up = await engine.pulumi(['up', '--yes', '--skip-preview']);
      assert.notEqual(up.code, 0);
      assert.match(up.output, /k8s-work-1.*VM id 8004.*nas/);
    }));

  it('removes the VM of a killed clone after you confirm, though Proxmox lists it with another name', async () => {
    const { site } = engine.lab.parts.proxmox;
    durations.clone = 15_000;
    const killed = engine.begin('up', '--yes');
    const end = engine.finished(killed);
    while (site.vms.find(8004)?.lock !== 'clone') await sleep(50);
    reportFigures(site);
    powerCut(killed);
    await end;
    await addPendingOperation();
    durations.clone = FASTEST.clone;
    const unconfirmed = await engine.proxOps('up');
    assert.notEqual(unconfirmed.code, 0);
    // Other VMs may have been cloned at the same time.
    assert.match(unconfirmed.output, /Delete .*VM 8004 \(k8s-work-1\).*Pass --yes/);
    assert.ok(site.vms.find(8004));
    engine.lab.faults.set('config-fails', 'k8s-work-1');
    const up = await engine.proxOps('up', '--yes');
    engine.lab.faults.clear('config-fails', 'k8s-work-1');
    assert.match(up.output, /removed VM 8004 /);
    assert.notEqual(up.code, 0);
  });

  it('does not start a clone that was never configured', async () => {
    const bare = await engine.pulumi(['up', '--yes', '--skip-preview']);
    assert.notEqual(bare.code, 0);
    assert.match(bare.output, /VM 8004 .*not a complete/);
    assert.equal(engine.lab.parts.proxmox.running(8004), false);
    const up = await engine.proxOps('up', '--yes');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
  });

  it('builds the cluster with the secrets of secrets.yaml, which is not needed afterwards', async () => {
    const shown = privateValues((await engine.pulumi(['stack', 'export', '--show-secrets'])).stdout);
    const missing = ownSecrets.filter((secret) => !shown.includes(secret));
    assert.equal(missing.length, 0, `${missing.length} of ${ownSecrets.length} values are not the file's`);
    rmSync(join(engine.project, 'secrets.yaml'));
    await assertNoChange(engine);
  });

  it('does not detach a disk that a person has attached, when another disk grows', async () => {
    const { byHand, site } = engine.lab.parts.proxmox;
    byHand.create({ name: 'nas', vmid: 300, host: HOST, options: { scsi0: 'local-lvm:20' } });
    const photos = site.vms.find(300)?.config['scsi0'] ?? assert.fail();
    byHand.edit(8004, { scsi2: photos });
    setKey(engine, 'roles.worker.disk', 120);
    const up = await engine.proxOps('up');
    assert.notEqual(up.code, 0);
    assert.match(up.output, /k8s-work-1 has scsi2[^]*qm set 8004 --delete scsi2/);
    assert.equal(site.vms.find(8004)?.config['scsi2'], photos);
    byHand.edit(8004, { scsi2: undefined });
    byHand.remove(300);
  });

  describe('in the update that grows that disk, after a VM was moved and two templates were deleted by hand', () => {
    const templates = () => engine.lab.status().vms.filter(({ template }) => template);
    let [plan, output] = ['', ''];
    let kept: number[];
    let unwanted: number;
    let since: number;
    let machines: object;
    let home: string;

    before(async () => {
      const { byHand, site } = engine.lab.parts.proxmox;
      [machines, since, home] = [generations(engine), engine.lab.world.events.all().length, hostOf(MOVED)!];
      byHand.move(MOVED, 'heimdall');
      await engine.pulumiSucceeds('refresh', '--yes', '--skip-preview');
      plan = (await engine.proxOps('plan')).output;
      const ofSlotA = templates().filter(({ name }) => !name.includes('12-4'));
      const wanted = ofSlotA[0]!;
      kept = ofSlotA.map(({ vmid }) => vmid);
      unwanted = templates().find(({ vmid }) => !kept.includes(vmid))!.vmid;
      for (const vmid of [unwanted, wanted.vmid]) byHand.remove(vmid);
      // The new template needs its image, which the state still has.
      for (const image of site.volumes.list('local', wanted.host).filter(({ type }) => type === 'import'))
        site.volumes.free(image);
      setKey(engine, 'releases.b', undefined);
      output = await engine.exits(0, 'up');
    });
    after(() => engine.lab.parts.proxmox.byHand.move(MOVED, home));

    it('forgets the template that is no longer needed, and recreates the other one', () => {
      assert.match(output, new RegExp(`VM ${unwanted} \\(.*\\) no longer exists`));
      assert.deepEqual(
        templates().map(({ vmid }) => vmid),
        kept,
      );
    });

    it('leaves the VM on its new host, also after a refresh, and shows that in the plan', async () => {
      assert.match(plan, /k8s-ctrl-1 was migrated from baldar to heimdall/);
      assert.deepEqual([hostOf(MOVED), generations(engine)], ['heimdall', machines]);
      const went = engine.lab.world.events.all().slice(since);
      assert.deepEqual(
        went.filter(({ type }) => type === 'vm.stopped' || type === 'machine.down'),
        [],
      );
      await assertInvariants(engine);
    });
  });

  describe('after that update', () => {
    it('refuses a configuration that talosctl rejects before any node is touched', async () => {
      const before = generations(engine);
      const writes = () =>
        engine.lab.world.events.all().filter((event) => event.type === 'api.write' && event.api === 'talos');
      const writesBefore = writes().length;
      await withEdits(engine, async () => {
        const wrong = { machine: { kubelet: { nodeIP: { validSubnets: ['10.20.300.0/24'] } } } };
        setKey(engine, 'talos.patches', { worker: [wrong] });
        const up = await engine.proxOps('up');
        assert.notEqual(up.code, 0);
        assert.match(up.output, /10\.20\.300\.0\/24/);
        await release(engine, 'v1.12.4');
        // Exit code of an invalid stack file.
        assert.match(await engine.exits(1, 'roll', '--yes'), /k8s-work-1[^]*10\.20\.300\.0\/24/);
      });
      assert.deepEqual(generations(engine), before);
      assert.equal(writes().length, writesBefore);
      await assertInvariants(engine);
    });

    it('keeps the VMs of a host that does not answer in the state during a refresh', async () => {
      const known = (await vmsInState()).map(({ urn }) => urn).sort();
      engine.lab.faults.set('host-offline', HOST);
      const refresh = await engine.pulumi(['refresh', '--yes']);
      const kept = (await vmsInState()).map(({ urn }) => urn).sort();
      engine.lab.faults.clear('host-offline');
      assert.notEqual(refresh.code, 0, refresh.output);
      assert.deepEqual(kept, known);
    });

    it('recreates a template for a new image, and the replaced node gets that image', async () => {
      const extension = 'siderolabs/iscsi-tools';
      const extensions = () => engine.lab.parts.talos.byNode('k8s-work-1')?.extensions ?? [];
      const before = generations(engine);
      assert.equal(extensions().includes(extension), false);
      editStack(engine, (document) =>
        document.addIn(['config', 'prox-ops:talos', 'extensions', 'standard'], extension),
      );
      await engine.exits(0, 'roll', '--yes', '--strategy', 'replace', '--nodes', 'k8s-work-1');
      assert.ok(extensions().includes(extension));
      assert.deepEqual(
        SMALL.nodes.filter((name) => generations(engine)[name] !== before[name]),
        ['k8s-work-1'],
      );
      await assertInvariants(engine);
    });
  });
});

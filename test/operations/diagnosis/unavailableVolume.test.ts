import assert from 'node:assert/strict';
import { readSite } from '../../../operations/src/clients/proxmox/inventory';
import { readConfig } from '../../../operations/src/clients/proxmox/reads';
import { describeUnavailableVolume, findUnavailableVolume } from '../../../operations/src/diagnosis/unavailableVolume';
import { Lab } from '../../lab/proxmox/harness';
import { proxmoxOf, type LabProxmox } from '../vm/inLab';

const VM = { vmId: 8004, host: 'odin' };
const [KEPT, GONE] = ['local:snippets/kept.yaml', 'local:snippets/gone.yaml'];
const CLOUD_INIT = { ide2: 'local-lvm:cloudinit' };

describe('the files that the start of a VM reads', function () {
  this.timeout(60_000);
  let lab: Lab;
  let api: LabProxmox['writer'];
  const config = () => lab.cluster.site.vms.find(VM.vmId)!.config;

  before(async () => {
    lab = await Lab.start();
    api = proxmoxOf(lab).writer;
    lab.cluster.byHand.putSnippet('odin', 'local', 'kept.yaml');
  });
  after(() => lab.close());
  afterEach(() => {
    lab.world.faults.clear('privilege-missing', 'Datastore.Allocate');
    lab.cluster.byHand.remove(VM.vmId);
  });

  function create(options: Record<string, string>, content = ['images', 'snippets']): void {
    lab.cluster.site.volumes.storage('local').content = content as never;
    lab.cluster.byHand.create({
      name: 'w1',
      vmid: VM.vmId,
      host: 'odin',
      options: { scsi0: 'local-lvm:8', ...options },
    });
  }

  async function finding() {
    const found = await findUnavailableVolume(api, await readSite(api), VM.host, await readConfig(api, VM));
    return found && describeUnavailableVolume('w1', VM, found);
  }

  const starts = async (): Promise<boolean> => (await lab.task('POST', 'nodes/odin/qemu/8004/status/start')) === 'OK';

  const HARMLESS: Record<string, Parameters<typeof create>> = {
    'snippets that exist': [{ ...CLOUD_INIT, cicustom: `user=${KEPT}`, hookscript: KEPT }],
    'a snippet that its storage does not list': [{ ...CLOUD_INIT, cicustom: `user=${KEPT}` }, ['iso']],
    'a deleted snippet without a cloud-init drive': [{ cicustom: `user=${GONE}` }],
    'an EFI disk, and a disk in a folder': [{ efidisk0: 'local-lvm:1', scsi1: 'local:1' }],
  };
  for (const [what, vm] of Object.entries(HARMLESS))
    it(`are complete with ${what}`, async () => {
      create(...vm);
      assert.deepEqual([await finding(), await starts()], [undefined, true]);
    });

  const REMOVABLE = {
    'a hook script': [{ hookscript: GONE }, undefined],
    'one of two snippets': [{ ...CLOUD_INIT, cicustom: `network=${KEPT},vendor=${GONE}` }, `network=${KEPT}`],
  } as const;
  for (const [what, [options, left]] of Object.entries(REMOVABLE))
    it(`lack ${what}, and the advice lets the VM start`, async () => {
      create(options);
      const { message, next } = (await finding()) ?? assert.fail('no finding');
      assert.match(message, /would refuse .*gone.yaml, and that file does not exist/);
      assert.equal(await starts(), false);
      await lab.cluster.console.run(next.command ?? []);
      assert.deepEqual([await finding(), config().cicustom, await starts()], [undefined, left, true]);
    });

  it('lack the snippet with the addresses, which no command of the advice removes', async () => {
    create({ ...CLOUD_INIT, cicustom: `network=${GONE}` });
    const { next } = (await finding()) ?? assert.fail('no finding');
    assert.match(next.text, /^Restore that file[^]*roll --replace w1/);
    assert.equal(next.command, undefined);
  });

  for (const [key, disk] of Object.entries({ efidisk0: 'local-lvm:1', tpmstate0: 'local:1', scsi1: 'local:1' }))
    it(`lack the volume of ${key}`, async () => {
      create({ [key]: disk });
      const { volumes } = lab.cluster.site;
      volumes.free(volumes.get(config()[key]!.split(',')[0]!, 'odin'));
      assert.match((await finding())?.message ?? '', new RegExp(`its ${key} is .* does not exist`));
      assert.equal(await starts(), false);
    });

  it('are not called deleted if the token may not see snippets', async () => {
    create({ hookscript: KEPT });
    lab.world.faults.set('privilege-missing', 'Datastore.Allocate');
    const { message, next } = (await finding()) ?? assert.fail('no finding');
    assert.match(`${message} ${next.text}`, /may refuse .* Datastore.Allocate on \/storage\/local/);
  });

  it('lack a snippet whose storage was removed', async () => {
    create({ hookscript: 'old-nas:snippets/hook.sh' });
    assert.match((await finding())?.message ?? '', /the storage old-nas is not available/);
  });
});

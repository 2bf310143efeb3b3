import assert from 'node:assert/strict';
import { configWarnings } from '../../config/advice/advice';
import { inspectConfig, validate } from '../../config/validate';
import { twoHosts, type Edits } from '../support/two-hosts';

const TPM = { slot: 0, tpm: {} };
const OWN = { slot: 1, nodeID: {} };
const LOCKED = { slot: 0, nodeID: {}, lockToState: true };
const DATA_DISK = { 'roles.worker.dataDisk': 10 };
const HAS_TPM = { 'proxmox.vm.tpmState.version': 'v2.0' };

const patched = (patch: object): Edits => ({ 'talos.patches.worker': [{ apiVersion: 'v1alpha1', ...patch }] });
const system = (...keys: object[]): Edits => ({
  'talos.patches.cluster': [{ machine: { systemDiskEncryption: { state: { provider: 'luks2', keys } } } }],
});
const encrypted = (kind: string, name: string, ...keys: object[]): Edits =>
  patched({ kind, name, encryption: { provider: 'luks2', keys } });
const sized = (minSize: string, match = '!system_disk'): Edits =>
  patched({ kind: 'UserVolumeConfig', name: 'data', provisioning: { diskSelector: { match }, minSize } });

describe('volumes in patches', () => {
  const problemsOf = (edits: Edits): string[] => inspectConfig(twoHosts(edits)).problems.map(({ message }) => message);
  const adviceOn = (edits: Edits): string =>
    configWarnings(validate(twoHosts(edits)))
      .map(({ message }) => message)
      .join('\n');

  const REFUSED: [what: string, edits: Edits, message: RegExp][] = [
    ['a TPM key for the system disk of a VM without a TPM', system(TPM), /the VM has no TPM/],
    ['the same in a VolumeConfig', encrypted('VolumeConfig', 'EPHEMERAL', TPM, OWN), /the VM has no TPM/],
    ['only a TPM key for the system disk', { ...system(TPM), ...HAS_TPM }, /has no Secure Boot/],
    [
      'only keys that are deleted with the VM',
      { ...DATA_DISK, ...HAS_TPM, ...encrypted('RawVolumeConfig', 'osd', LOCKED, { ...TPM, slot: 1 }) },
      /keep the old key/,
    ],
    [
      'a volume above the largest data disk',
      { ...sized('10GB'), 'roles.worker.dataDisk': [4, 8] },
      /10GB does not fit .*\(8 GiB\)/,
    ],
    ['a volume as large as the disk', { ...sized('10GiB'), ...DATA_DISK }, /does not fit .*\(10 GiB\)/],
  ];
  for (const [what, edits, message] of REFUSED)
    it(`refuses ${what}`, () => {
      const [problem = '', ...more] = problemsOf(edits);
      assert.match(problem, message);
      assert.deepEqual(more, []);
    });

  const ACCEPTED: [what: string, edits: Edits][] = [
    ['a second key next to a locked one', { ...DATA_DISK, ...encrypted('UserVolumeConfig', 'data', LOCKED, OWN) }],
    ['a locked key on the system disk', { ...DATA_DISK, ...encrypted('VolumeConfig', 'EPHEMERAL', LOCKED) }],
    ['a second key next to the TPM', { ...system(TPM, OWN), ...HAS_TPM }],
    ['10 GB on 10 GiB', { ...sized('10GB'), ...DATA_DISK }],
    ['a large volume on the system disk', { ...sized('12GB', 'system_disk'), ...DATA_DISK }],
  ];
  for (const [what, edits] of ACCEPTED) it(`accepts ${what}`, () => assert.deepEqual(problemsOf(edits), []));

  it('warns about a node that has no data disk for its volume', () => {
    assert.match(adviceOn(sized('1GB')), /work-1.* volume data\. Set dataDisk/);
    assert.doesNotMatch(adviceOn({ ...sized('1GB'), ...DATA_DISK }), /dataDisk/);
  });

  const link = (id: string) => `'/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_${id}' in disk.symlinks`;

  it('warns about a selector for a serial number that no disk shows, and gives one that it accepts', () => {
    for (const match of [link('store-1'), link('data2'), "disk.serial == 'data'", 'disk.serial=="store-1"']) {
      const [, working] = /work-1.* Select .*: (.*)$/m.exec(adviceOn({ ...sized('1GB', match), ...DATA_DISK })) ?? [];
      assert.match(working ?? '', /_data'.*-scsi1'/, match);
      assert.equal(adviceOn({ ...sized('1GB', working), ...DATA_DISK }), adviceOn(DATA_DISK));
    }
  });

  describe('for swap whose selector finds no disk', () => {
    const volume = (kind: string, name: string, match: string, minSize?: string): object => ({
      ...{ apiVersion: 'v1alpha1', kind, name },
      provisioning: { diskSelector: { match }, ...(minSize && { minSize }) },
    });
    const PHOTOS = volume('UserVolumeConfig', 'photos', '!system_disk && disk.size > 50u * GiB');
    const advice = (dataDisk: unknown, others: object[], match = "disk.transport == 'nvme'"): string =>
      adviceOn({
        'roles.worker.dataDisk': dataDisk,
        'talos.patches.worker': [...others, volume('SwapVolumeConfig', 'swap', match, '6GiB')],
      });

    it('proposes a further data disk if another volume has the only one, and accepts that', () => {
      const [, list = '', working] =
        /roles\.worker\.dataDisk: (\[.*?\])\. .*?: (.*)$/m.exec(advice(150, [PHOTOS])) ?? [];
      assert.equal(list, '[150, 7]');
      assert.match(working ?? '', /-scsi2'/);
      assert.equal(advice(JSON.parse(list), [PHOTOS], working), adviceOn({ 'roles.worker.dataDisk': [150, 7] }));
    });

    it('proposes the data disk that has room and no other volume', () => {
      assert.match(advice([150, 4, 8], [PHOTOS]), /by its link, here scsi3: /);
      const deleted = { apiVersion: 'v1alpha1', kind: 'UserVolumeConfig', name: 'photos', $patch: 'delete' };
      assert.match(advice(150, [PHOTOS, deleted]), /by its link, here scsi1: /);
    });
  });

  it('does not warn about the link of a disk that exists, or about a selector with an alternative', () => {
    for (const match of [link('data'), link('drive-scsi1'), link('drive-scsi0'), `${link('old')} || !system_disk`])
      assert.equal(adviceOn({ ...sized('1GB', match), ...DATA_DISK }), adviceOn(DATA_DISK), match);
  });

  const TWO_DISKS = { 'roles.worker.dataDisk': [10, { size: 500, interface: 'sata1' }] };
  const SECOND = "disk.symlinks.exists(link, link.endsWith('_data2') || link.endsWith('-scsi2'))";

  for (const [match, disks] of [
    ["disk.transport == 'nvme'", TWO_DISKS],
    ["disk.transport == 'sata' && !system_disk", DATA_DISK],
    ["glob('Samsung*', disk.model)", TWO_DISKS],
    ['disk.size > 1u * TB', TWO_DISKS],
    ['disk.rotational && !system_disk', TWO_DISKS],
    ["disk.wwid == 'eui.1' && disk.transport == 'nvme'", TWO_DISKS],
    [SECOND, DATA_DISK],
  ] as const)
    it(`warns that no disk of the VM has ${match}`, () =>
      assert.match(
        adviceOn({ ...sized('1GB', match), ...disks }),
        /no disk for the volume data on a new VM of work-1/,
      ));

  for (const [match, edits] of [
    ["disk.transport == 'sata' && disk.size > 400u * GiB", TWO_DISKS],
    ["glob('QEMU*', disk.model) && !disk.rotational", DATA_DISK],
    ['disk.rotational', { ...DATA_DISK, 'nodes.work-1.vm.disks.scsi1.ssd': false }],
    ["disk.serial == 'data-virtio1'", { 'roles.worker.dataDisk': [{ size: 10, interface: 'virtio1' }] }],
    [SECOND, { 'roles.worker.dataDisk': [10, 10] }],
    ["disk.wwid == 'eui.1'", DATA_DISK],
    ["'/dev/disk/by-path/pci-0000:09:02.0-scsi-0:0:0:1' in disk.symlinks", DATA_DISK],
    ["disk.transport == 'nvme'", { 'nodes.work-1.pci': ['igpu'] }],
  ] as const)
    it(`does not warn where a disk may have ${match}`, () =>
      assert.equal(adviceOn({ ...sized('1GB', match), ...edits }), adviceOn(edits)));

  it('judges the selector that a node gets last, also for a volume of the system', () => {
    const ephemeral = (match: string) => [
      { apiVersion: 'v1alpha1', kind: 'VolumeConfig', name: 'EPHEMERAL', provisioning: { diskSelector: { match } } },
    ];
    const onNvme = { 'talos.patches.worker': ephemeral("disk.transport == 'nvme'") };
    assert.match(adviceOn(onNvme), /volume EPHEMERAL .* system disk: system_disk$/m);
    assert.equal(adviceOn({ ...onNvme, 'nodes.work-1.patches': ephemeral('system_disk') }), adviceOn({}));
  });
});

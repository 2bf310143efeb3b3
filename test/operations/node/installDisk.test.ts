import assert from 'node:assert/strict';
import { TalosError } from '../../../operations/src/clients/talos';
import { refuseUsedInstallDisk } from '../../../operations/src/node/installDisk';

const NODE = { name: 'nuc', address: '192.0.2.30', uuid: '', metal: true } as const;
const LINK = '/dev/disk/by-id/ata-WDC';
const DISKS = [{ dev_path: '/dev/sda', symlinks: [LINK] }, { dev_path: '/dev/sdb' }];

const disk = (device: string, name = '') => ({ dev_path: `/dev/${device}`, name });
const partitions = (parent: string, ...labels: string[]) =>
  labels.map((label, index) => ({ ...disk(`${parent}${index + 1}`, 'xfs'), parent, partition_label: label }));

describe("the install disk of a physical machine's first configuration", () => {
  const check = (volumes: Record<string, unknown>[] | Error, installDisk = '/dev/sda'): Promise<void> =>
    refuseUsedInstallDisk(NODE, installDisk, {
      specs: () => Promise.reject(new TalosError('foreign', 'unknown authority')),
      maintenanceSpecs: (_, kind) =>
        volumes instanceof Error ? Promise.reject(volumes) : Promise.resolve(kind === 'disks' ? DISKS : volumes),
    });

  it('may be blank, or have an empty partition table, whatever another disk has', async () => {
    for (const table of ['', 'gpt'])
      await assert.doesNotReject(check([disk('sda', table), disk('sdb', 'gpt'), ...partitions('sdb', 'photos')]));
  });

  it('may have a Talos that was reset', () =>
    assert.doesNotReject(check([disk('sda', 'gpt'), ...partitions('sda', 'EFI', 'BOOT', 'META', 'u-data')])));

  it('is refused with the partitions of another system, and the message says how to wipe it', async () => {
    for (const name of ['/dev/sda', LINK])
      await assert.rejects(
        check([disk('sda', 'gpt'), ...partitions('sda', 'EFI', '')], name),
        /nuc was not configured.* \/dev\/sda1 \(xfs\) and .*\n.*: talosctl -n 192.0.2.30 wipe disk sda --insecure$/m,
      );
  });

  it('is refused with a foreign partition next to Talos', () =>
    assert.rejects(
      check([disk('sda', 'gpt'), ...partitions('sda', 'META', 'photos')]),
      /has the partition \/dev\/sda2/,
    ));

  it('is refused with data that has no partition table', () =>
    assert.rejects(check([disk('sda', 'lvm2-pv')]), /which has data \(lvm2-pv\)/));

  it('is refused if the machine does not show it', async () => {
    await assert.rejects(check([disk('sdb')]), /does not show what is on that disk/);
    await assert.rejects(check([disk('sda')], '/dev/nvme0n1'), /does not show what is on that disk/);
    await assert.rejects(check(new TalosError('unreachable', 'timeout')), /could not be read \(.*timeout/);
  });

  it('is not judged on a machine that has its configuration already', () =>
    assert.doesNotReject(
      refuseUsedInstallDisk(NODE, '/dev/sda', {
        specs: () => Promise.resolve(DISKS),
        maintenanceSpecs: () => assert.fail('it is not in maintenance mode'),
      }),
    ));
});

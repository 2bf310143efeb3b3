import assert from 'node:assert/strict';
import type { InstalledSystem } from '../../../lab/talos/disk';
import { afterUpgrade, commandLine, nicNames, type Booted } from '../../../lab/talos/kernel-args';

const NICS = ['net0', 'net2'].map((slot) => ({ slot, mac: '', bridge: 'vmbr0' }));
const BY_SLOT = { schematic: '-net.ifnames', version: 'v1.12.4' };

/** The id of a schematic is its one kernel argument. */
function booted(system: InstalledSystem, install = {}, hardware = {}): Booted {
  return {
    system,
    configuration: { v1alpha1: { machine: { install } } },
    guest: { hardware: { nics: NICS, ...hardware } },
    fleet: { images: { kernelArgsOf: (schematic) => [schematic] } },
  };
}

describe('lab: the names of NICs', () => {
  const upgraded = (boot: Booted) => nicNames({ ...boot, system: afterUpgrade(boot, BY_SLOT) })[1];

  it('follow the platform and the kernel arguments of the image', () => {
    const plain = { schematic: '', version: 'v1.12.4' };
    assert.deepEqual(nicNames(booted(plain)), ['eth0', 'eth1']);
    assert.deepEqual(nicNames(booted({ ...plain, platform: 'metal' })), ['ens18', 'ens20']);
    assert.deepEqual(nicNames(booted(BY_SLOT)), ['ens18', 'ens20']);
  });

  it('change with an upgrade if GRUB does not get the arguments of the image', () => {
    const extra = { extraKernelArgs: ['-net.ifnames'] };
    assert.equal(upgraded(booted(BY_SLOT)), 'eth1');
    assert.equal(upgraded(booted({ ...BY_SLOT, version: 'v1.13.0' }, extra)), 'eth1');
    assert.equal(upgraded(booted(BY_SLOT, extra)), 'ens20');
    assert.equal(upgraded(booted(BY_SLOT, { grubUseUKICmdline: true })), 'ens20');
    assert.equal(upgraded(booted(BY_SLOT, {}, { uefi: true })), 'ens20');
    assert.equal(upgraded(booted({ ...BY_SLOT, platform: 'metal' })), 'ens20');
  });
});

describe('lab: the kernel command line', () => {
  it('loses the arguments of the image in an upgrade, unless GRUB is set to use them', () => {
    const image = { schematic: 'intel_iommu=on', version: 'v1.13.0' };
    const has = (boot: Booted) => commandLine({ ...boot, system: afterUpgrade(boot, image) }).includes(image.schematic);
    assert.ok(commandLine(booted(image)).includes(image.schematic));
    assert.deepEqual([has(booted(image)), has(booted(image, { grubUseUKICmdline: true }))], [false, true]);
  });
});

import { linstorNodeDataDisk, linstorNodeDrbd } from '../../policies/storage';
import { UNKNOWN } from '../support/policies';
import { testPolicy } from '../support/policy-cases';
import { changed, cluster, configureStack, withProps } from '../support/policy-cluster';

const disks = (...names: string[]) =>
  withProps(cluster(), 'k8s-work-1-vm', { disks: names.map((name) => ({ interface: name })) });
const satellite = (node: string, value: unknown, stack = cluster()) =>
  withProps(stack, `${node}-NodeReady`, { node: { satellite: value } });

describe('policies/storage', () => {
  testPolicy(linstorNodeDataDisk, ({ passes, fails, cannotRun }) => {
    passes('workers with a data disk, control planes without', cluster);
    fails('a satellite without a data disk', () => disks('scsi0'), /k8s-work-1: LINSTOR .* it has no data disk/);
    fails(
      'a data disk on a node that is not evacuated',
      () => satellite('k8s-work-1', false),
      /k8s-work-1: .* satellite: true/,
    );
    passes('a scratch disk on a node without a satellite', () =>
      withProps(cluster(), 'k8s-ctrl-1-vm', {
        disks: [{ interface: 'scsi0' }, { interface: 'scsi1', serial: 'scratch1' }],
      }),
    );
    passes('a cluster without LINSTOR', () => {
      configureStack((raw) => {
        delete raw['linstor'];
      });
      return satellite('k8s-work-1', false);
    });
    cannotRun(
      'whether one node is a satellite',
      () => satellite('k8s-work-1', UNKNOWN.boolean, disks('scsi0')),
      /satellite/,
    );
    cannotRun(
      'the disks of one node, when another has no data disk',
      () => withProps(satellite('k8s-ctrl-1', true), 'k8s-work-1-vm', { disks: UNKNOWN.list }),
      /disks/,
      [/k8s-ctrl-1: .* it has no data disk/],
    );
  });

  testPolicy(linstorNodeDrbd, ({ passes, fails, cannotRun }) => {
    const schematic = (text: string) => withProps(cluster(), 'schematic-gpu', { schematic: text });
    passes('DRBD in both schematics', cluster);
    fails(
      'only another extension',
      () => schematic('{customization: {systemExtensions: {officialExtensions: [siderolabs/zfs]}}}'),
      [/k8s-work-4: .* lacks siderolabs\/drbd \(it has siderolabs\/zfs/, /k8s-work-14/],
    );
    fails('no extension', () => schematic('{customization: {}}'), [
      /k8s-work-4: .*it has no extensions/,
      /k8s-work-14/,
    ]);
    fails(
      'no schematic',
      () => changed(cluster(), 'k8s-work-1-vm', { propertyDependencies: {} }),
      /k8s-work-1: .*it has no schematic/,
    );
    passes('no DRBD on a node that is no satellite', () =>
      satellite('k8s-work-1', false, changed(cluster(), 'k8s-work-1-vm', { propertyDependencies: {} })),
    );
    cannotRun('a schematic', () => schematic(UNKNOWN.text), /schematic/);
  });
});

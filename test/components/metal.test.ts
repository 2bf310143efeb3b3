import assert from 'node:assert/strict';
import { configuration, Recording } from './support/recording';

describe('the resources of a node without a VM among VMs', () => {
  it('are its identity, its configuration and the steps of a worker', async () => {
    const recording = await Recording.of(
      configuration((raw) => {
        const metal = { installDisk: '/dev/nvme0n1' };
        const uuid = '4c4c4544-0000-4000-8000-000000000001';
        Object.assign(raw['nodes'] as object, { nuc: { role: 'worker', address: '10.20.67.99', uuid, metal } });
      }),
    );
    assert.deepEqual(recording.all.flatMap(({ name }) => /^nuc-(.*)/.exec(name)?.[1] ?? []).sort(), [
      'config',
      'drain',
      'evacuation',
      'gate',
      'identity',
      'turn',
    ]);
    assert.deepEqual(recording.get('nuc-config').dependsOn, ['nuc-identity']);
    const patches = recording.all.map(({ inputs }) => inputs.machineConfigurationInput as unknown);
    assert.equal(JSON.stringify(patches).match(/metal-installer/g)?.length, 1);
  });
});

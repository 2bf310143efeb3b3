import assert from 'node:assert/strict';
import { configuration, Recording } from './support/recording';

describe('a node with the firewall of Proxmox on a NIC', () => {
  it('gets its firewall from hooks before its VM and its configuration, and other nodes have none', async () => {
    const recording = await Recording.of(
      configuration((raw) => {
        const nodes = raw['nodes'] as Record<string, object>;
        nodes['k8s-work-1'] = { ...nodes['k8s-work-1'], vm: { networkDevices: { net0: { firewall: true } } } };
      }),
    );
    const hooks = (name: string): string[] | undefined =>
      recording.get(name).opts.hooks?.beforeCreate?.map((hook) => hook.name);
    assert.deepEqual(['k8s-work-1-vm', 'k8s-work-1-config', 'k8s-work-2-vm', 'k8s-work-2-config'].map(hooks), [
      ['vm-id-is-free', 'k8s-work-1-gets-firewall', 'template-can-be-cloned'],
      [
        'k8s-work-1-has-firewall',
        'k8s-work-1-is-that-machine',
        'authorities-are-ours',
        'k8s-work-1-keeps-permanent-settings',
      ],
      ['vm-id-is-free', 'template-can-be-cloned'],
      ['k8s-work-2-is-that-machine', 'authorities-are-ours', 'k8s-work-2-keeps-permanent-settings'],
    ]);
  });
});

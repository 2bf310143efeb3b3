import assert from 'node:assert/strict';
import { holderId } from '@prox-ops/operations/dataDisk/holder';
import { planCluster } from '../../config/plan';
import { stackFacts } from '../../policies/support/facts';
import { POLICIES } from '../../policies/pack';
import { MACHINE_CONFIG, TALOS_SECRETS, VM } from '../../policies/support/types';
import { runPolicies, type Described } from '../support/policies';
import { CLUSTER, cluster, configureStack, described } from '../support/policy-cluster';

describe('the policies, with resources of the user in the stack', () => {
  const ours = (name: string) => cluster().find((resource) => resource.name === name) as Described;
  const { nodeName, vmId, networkDevices, initialization } = ours('k8s-work-1-vm').props;
  const NAS = {
    nodeName,
    name: 'NAS',
    protection: true,
    tags: ['controlplane', 'gpu'],
    memory: { dedicated: 2 ** 20 },
  };

  async function violations(...own: Described[]): Promise<string[]> {
    configureStack();
    const found = await runPolicies(POLICIES, [...cluster(), ...own]);
    return found.violations.map(({ policy, message }) => `${policy} ${message}`);
  }

  it('take none for a part of the cluster, whatever its parent is', async () => {
    for (const parent of [undefined, CLUSTER, ours('k8s-work-1').urn, ours('k8s-work-1-vm').urn]) {
      const own = (type: string, name: string, props = {}) => described(type, name, props, parent ? { parent } : {});
      const found = await violations(
        own(VM, 'nas-vm', NAS),
        own(VM, 'debian', { nodeName, template: true, vmId: 7 }),
        own(VM, 'debian-again', { nodeName, template: true, vmId: 7 }),
        own(TALOS_SECRETS, 'edge-secrets'),
        own(MACHINE_CONFIG, 'edge-config', {
          machineConfigurationInput: 'machine:\n  network: { interfaces: [{ addresses: [192.0.2.1/24] }] }',
        }),
        own('aws:s3/bucket:Bucket', 'photos'),
        own('pulumi:providers:proxmoxve', 'default_8_6_0'),
      );
      assert.deepEqual(found, [], parent);
    }
  });

  it('refuse a VM with the id, MAC address or address of a node, unless it is on an unknown host', async () => {
    const twin = { ...NAS, vmId, networkDevices, initialization };
    const found = await violations(described(VM, 'nas', twin));
    const causes = new Set(found.map((line) => line.split(':')[0]));
    assert.deepEqual(
      [...causes],
      ['addresses-unique', 'macs-unique', 'vm-ids-unique'].map((policy) => `${policy} k8s-work-1, nas`),
    );
    assert.deepEqual(await violations(described(VM, 'nas', { ...twin, nodeName: 'elsewhere' })), []);
  });

  it('refuse a VM with the VIP, on any of its NICs, but not one that is the gateway', async () => {
    const withAddresses = (...addresses: string[]) => {
      const ipConfigs = addresses.map((address) => ({ ipv4: { address: `${address}/23` } }));
      return violations(described(VM, 'nas', { ...NAS, initialization: { ipConfigs } }));
    };
    configureStack();
    const { vip = '', gateway } = stackFacts()!.cluster;
    for (const addresses of [[vip], ['192.0.2.7', vip]])
      assert.match((await withAddresses(...addresses)).join('\n'), /^addresses-unique nas: .* the cluster's VIP\..*$/);
    assert.deepEqual(await withAddresses(gateway), []);
  });

  it('refuse a VM with an id that a template or the holder of a data disk gets later', async () => {
    configureStack();
    const facts = stackFacts()!;
    const { name, vmId: nodeId } = planCluster(facts).nodes.find(({ dataDisks }) => dataDisks.length > 0)!;
    const withId = async (id: number) => (await violations(described(VM, 'nas', { ...NAS, vmId: id }))).join('\n');
    for (const first of Object.values(facts.proxmox.templateIds))
      assert.match(await withId(first + 1), /^vm-ids-unique .*$/);
    assert.match(await withId(holderId(nodeId)), new RegExp(`reserved for the holder of a data disk of ${name}`));
  });

  it('still refuse a secret in plain text, and a connection without TLS', async () => {
    const found = await violations(
      described(VM, 'nas', { ...NAS, initialization: { userAccount: { password: 'hunter2' } } }),
      described('pulumi:providers:proxmoxve', 'mine', { insecure: 'true', endpoint: 'http://192.0.2.1' }),
    );
    assert.equal(found.length, 3);
    assert.match(found.join('\n'), /^no-plaintext-secrets nas: .*\n.* insecure is true.*\n.*Change it in your program/);
  });
});

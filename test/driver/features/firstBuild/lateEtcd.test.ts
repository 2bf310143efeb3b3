import assert from 'node:assert/strict';
import type { Stack } from '@pulumi/pulumi/automation';
import { BOOTSTRAP_TYPE, IDENTITY_TYPE, readState } from '../../../../driver/engine/state/state';
import { hasUnrecordedEtcd } from '../../../../driver/features/firstBuild/survey';
import { production } from '../../../support/stack-files';

describe('a first build whose update has failed', () => {
  const entry = (type: string, name: string, more = {}): object => ({
    urn: `urn:pulumi:home::prox-ops::prox-ops:cluster:Shared$${type}::${name}`,
    type,
    ...more,
  });
  const identities = ['c1', 'c2'].map((name) =>
    entry(IDENTITY_TYPE, name, {
      inputs: { node: { name, address: name } },
      outputs: { access: { talosconfig: 'context: home' } },
    }),
  );

  /** etcd runs on c2, and c1 does not show whether it has data. */
  function findsEtcd(kept: string[], ...others: object[]): Promise<boolean> {
    const ports = {
      stateWithoutCli: () => Promise.resolve({ version: 3, deployment: { resources: [...identities, ...others] } }),
      configWithoutCli: () =>
        Promise.resolve({ 'prox-ops:proxmoxToken': { value: 'test@pve!test=00000000-0000-0000-0000-000000000000' } }),
      talos: () => ({
        version: () => Promise.resolve('v1.13.0'),
        serviceState: (address: string) => Promise.resolve(address === 'c2' ? 'Running' : 'Starting'),
      }),
      proxmox: () => ({}),
    };
    const stack = { ports } as unknown as Stack;
    return readState(stack).then((state) => hasUnrecordedEtcd(stack, production(), state, kept));
  }

  it('finds an etcd that has started since the plan', async () => {
    assert.equal(await findsEtcd(['c1', 'c2']), true);
  });

  it('counts neither a machine that it replaces, nor one that does not show its data', async () => {
    assert.equal(await findsEtcd(['c1']), false);
  });

  it('does not take an etcd that the state knows for the cause', async () => {
    assert.equal(await findsEtcd(['c1', 'c2'], entry(BOOTSTRAP_TYPE, 'bootstrap')), false);
  });
});

import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { planCluster, replacementOrder, type ClusterPlan, type NodePlan } from '../../../config/plan';
import type { HostConfig, StackConfig } from '../../../config/schema';
import { clusters, fewerNodes, reordered } from '../../support/clusters';

/** Checks a property of many random clusters, each together with a changed copy. */
function forAny(
  vary: (config: StackConfig) => fc.Arbitrary<StackConfig>,
  check: (one: StackConfig, other: StackConfig) => void,
): Promise<void> {
  const pairs = clusters().chain((config) => fc.tuple(fc.constant(config), vary(config)));
  return fc.assert(fc.property(pairs, ([one, other]) => check(one, other)));
}

function forAnyPlan(check: (plan: ClusterPlan, config: StackConfig) => void): Promise<void> {
  return fc.assert(fc.property(clusters(), (config) => check(planCluster(config), config)));
}

/** The properties of a node that never change. */
function identity({ name, vmId, uuid, address, nics }: NodePlan): object {
  return { name, vmId, uuid, address, nics };
}

describe('config/plan, for any cluster', () => {
  it('does not depend on the order of the nodes in the file', async () => {
    await forAny(reordered, (one, other) => {
      assert.deepEqual(planCluster(other), planCluster(one));
    });
  });

  it('does not change other nodes when one is added or removed', async () => {
    await forAny(fewerNodes, (all, fewer) => {
      const names = Object.keys(fewer.nodes);
      const kept = planCluster(all).nodes.filter(({ name }) => names.includes(name));
      assert.deepEqual(planCluster(fewer).nodes, kept);
    });
  });

  it('does not change other templates when a node is added or removed', async () => {
    await forAny(fewerNodes, (all, fewer) => {
      const templates = new Map(planCluster(all).templates.map((template) => [template.key, template]));
      for (const template of planCluster(fewer).templates) assert.deepEqual(template, templates.get(template.key));
    });
  });

  it("changes only a node's release, not its identity, with another active slot", async () => {
    const swapped = ({ releases, ...rest }: StackConfig): fc.Arbitrary<StackConfig> => {
      const { active, a, b } = releases;
      const release = a ?? b;
      assert.ok(release);
      return fc.constant({ ...rest, releases: { active: active === 'a' ? 'b' : 'a', a: release, b: release } });
    };
    await forAny(swapped, (one, other) => {
      const [before, after] = [planCluster(one), planCluster(other)];
      assert.deepEqual(after.nodes.map(identity), before.nodes.map(identity));
      const common = after.nodes.filter((node, index) => node.templateVmId === before.nodes[index]?.templateVmId);
      assert.deepEqual(common, [], 'a node would be cloned from the template of the other slot');
    });
  });

  it('does not change when a host is appended', async () => {
    const appended = (config: StackConfig): fc.Arbitrary<StackConfig> => {
      const [first] = config.proxmox.hosts;
      assert.ok(first);
      const host: HostConfig = { ...first, name: 'zz-appended' };
      return fc.constant({ ...config, proxmox: { ...config.proxmox, hosts: [...config.proxmox.hosts, host] } });
    };
    await forAny(appended, (one, other) => {
      assert.deepEqual(planCluster(other), planCluster(one));
    });
  });

  it('has unique ids, names and UUIDs of VMs, and unique MACs of NICs', async () => {
    await forAnyPlan(({ nodes, templates }) => {
      const active = new Set(nodes.map(({ slot }) => slot));
      const unique: Record<string, (string | number)[]> = {
        'VM id': [...nodes, ...templates].map(({ vmId }) => vmId),
        UUID: nodes.map(({ uuid }) => uuid),
        address: nodes.map(({ address }) => address),
        MAC: nodes.flatMap(({ nics }) => nics.map(({ mac }) => mac)),
        'template key': templates.map(({ key }) => key),
        name: [...templates.filter(({ slot }) => active.has(slot)), ...nodes].map(({ name }) => name),
      };
      for (const [what, values] of Object.entries(unique))
        assert.equal(new Set(values).size, values.length, `two with one ${what}`);
    });
  });

  it('has separate ids for each slot, and the same templates in both', async () => {
    await forAnyPlan(({ templates }, { proxmox, releases }) => {
      for (const { slot, vmId } of templates) {
        const first = proxmox.templateIds[slot];
        assert.ok(vmId >= first && vmId < first + proxmox.hosts.length * 2, `${vmId} is outside slot ${slot}`);
      }
      if (!releases.a || !releases.b) return;
      const kinds = (wanted: string) =>
        templates.filter(({ slot }) => slot === wanted).map(({ host, variant }) => `${host} ${variant}`);
      assert.deepEqual(kinds('a'), kinds('b'));
    });
  });

  it('has a template for every node on its host, and no unused ones', async () => {
    await forAnyPlan(({ nodes, templates }) => {
      for (const node of nodes) {
        const template = templates.find(({ key }) => key === node.template);
        assert.equal(template?.vmId, node.templateVmId);
        const { host, variant, slot, release } = template;
        assert.deepEqual(
          { host, variant, slot, release },
          { host: node.host, variant: node.variant, slot: node.slot, release: node.release },
        );
      }
      for (const { host, variant } of templates)
        assert.ok(nodes.some((node) => node.host === host && node.variant === variant));
    });
  });

  it('replaces control planes first, then by VM id; the first control plane is the one that bootstraps', async () => {
    await forAnyPlan(({ nodes, controlPlanes, first }) => {
      assert.deepEqual(nodes.slice(0, controlPlanes.length), controlPlanes);
      assert.ok(nodes.slice(controlPlanes.length).every(({ role }) => role === 'worker'));
      assert.deepEqual([...nodes].reverse().sort(replacementOrder), nodes);
      assert.equal(first, controlPlanes[0]);
      for (const role of ['controlplane', 'worker']) {
        const ids = nodes.filter((node) => node.role === role).map(({ vmId }) => vmId);
        assert.deepEqual(
          ids,
          [...ids].sort((left, right) => left - right),
        );
      }
    });
  });
});

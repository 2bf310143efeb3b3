import assert from 'node:assert/strict';
import { nodeImage, obstacleOfAdoption, requestToAdopt, templateImage } from '../../config/migrations/adopted';
import { planCluster, type NodePlan } from '../../config/plan';
import { withRunChoices } from '../../config/run/nodeChoices';
import type { StackConfig } from '../../config/schema';
import { production } from '../support/stack-files';

const NODE = 'k8s-work-4';
const CONFIGURATION = 'machineConfigurationInput';

/** The production cluster with one adopted node and its template. */
function adopted(): StackConfig {
  const config = production();
  const node = config.nodes[NODE];
  assert.ok(node);
  config.adopted.nodes[NODE] = {
    image: nodeImage(config, node),
    vmName: 'Talos.GPU',
    keep: ['bios', 'description'],
    keepConfiguration: true,
  };
  config.adopted.templates['a-thor-gpu'] = { image: templateImage(config, 'a', 'gpu'), vmId: 9907, keep: ['disks'] };
  return config;
}

function planned(config: StackConfig): NodePlan | undefined {
  return planCluster(config).nodes.find(({ name }) => name === NODE);
}

describe('config: a node that an earlier release has adopted', () => {
  it('stays unchanged, with its template id, and does not affect other nodes', () => {
    const plan = planCluster(adopted());
    assert.deepEqual(
      [planned(adopted())?.keeps, planned(adopted())?.vmName],
      [['bios', 'description', CONFIGURATION], 'Talos.GPU'],
    );
    assert.equal(planned(adopted())?.templateVmId, 9907);
    assert.equal(plan.templates.find(({ key }) => key === 'a-thor-gpu')?.vmId, 9907);
    assert.deepEqual(
      plan.nodes.filter(({ keeps }) => keeps).map(({ name }) => name),
      [NODE],
    );
  });

  const otherImage: Record<string, (config: StackConfig) => void> = {
    'another release': (config) => {
      config.releases.b = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };
      config.releases.active = 'b';
    },
    'a patch that is read at boot': (config) =>
      void config.talos.patches.worker.push({ machine: { env: { GRPC_GO_LOG_SEVERITY_LEVEL: 'warning' } } }),
    'another extension': (config) => void config.talos.extensions.gpu.push('siderolabs/iscsi-tools'),
    'other kernel arguments': (config) => void (config.talos.kernelArgs.gpu = ['console=ttyS0']),
  };
  for (const [what, change] of Object.entries(otherImage))
    it(`keeps all but its description with ${what}`, () => {
      const config = adopted();
      change(config);
      const { keeps, vmName } = planned(config) ?? {};
      assert.deepEqual([keeps, vmName], [['bios', CONFIGURATION], 'Talos.GPU']);
    });

  it('keeps only its name when it gets a new VM', () => {
    for (const inRun of [
      { change: { action: 'replace', isRequested: false, systemDisk: 'full' } },
      { keepsNothing: true },
    ] as const) {
      const { nodes } = withRunChoices(planCluster(adopted()), { nodes: { [NODE]: inRun } });
      const { keeps, vmName } = nodes.find(({ name }) => name === NODE) ?? {};
      assert.deepEqual([keeps, vmName], [undefined, 'Talos.GPU']);
    }
  });

  it('stays unchanged when a new release is reverted', () => {
    const config = adopted();
    otherImage['another release']?.(config);
    config.releases.active = 'a';
    assert.deepEqual(planned(config)?.keeps, ['bios', 'description', CONFIGURATION]);
  });

  describe('before `adopt`', () => {
    const change = (action: string, to = 'v1.12.5', name = NODE) => ({ name, action, from: 'v1.12.4', to });
    const obstacle = (changes: ReturnType<typeof change>[], unfinished = [NODE], halfReplaced: string[] = []) =>
      obstacleOfAdoption(adopted(), changes, { unfinished, halfReplaced });

    it('gets no plan, also an empty one', () => {
      assert.match(obstacle([], []) ?? '', /^This cluster gets no changes.* k8s-work-4\..*prox-ops adopt$/);
    });

    it('is finished if a run has begun it', () => {
      for (const action of ['finish', 'upgrade']) assert.equal(obstacle([change(action)]), undefined);
      assert.equal(obstacle([change('replace')], [NODE], [NODE]), undefined);
      assert.match(obstacle([change('finish'), change('upgrade', 'v1.12.5', 'k8s-work-1')]) ?? '', /prox-ops roll\n/);
    });

    it('must be aborted if finishing it would send a configuration, or begin a replacement', () => {
      for (const one of [change('kubernetes'), change('apply'), change('upgrade', 'v1.14.0'), change('replace')])
        assert.match(obstacle([one]) ?? '', /prox-ops abort\n.*prox-ops adopt$/);
    });

    it('is not asked for again when only its name is left', () => {
      const config = adopted();
      Object.assign(config.adopted.nodes[NODE] ?? {}, { keep: [], keepConfiguration: false });
      assert.equal(requestToAdopt(config), undefined);
    });
  });
});

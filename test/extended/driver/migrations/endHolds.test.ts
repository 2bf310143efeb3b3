import assert from 'node:assert/strict';
import { mapping, valueAt, withValueAt, type Mapping } from '../../../../config/reading/values';
import { validate } from '../../../../config/validate';
import { composeStackFile } from '../../../../driver/features/adopt/compose';
import { describeMachines } from '../../../../driver/features/adopt/describe';
import { endOfHolds } from '../../../../driver/migrations/endHolds';
import { Findings } from '../../../../driver/features/adopt/findings';
import { pairNodes } from '../../../../driver/features/adopt/pairing';
import { render } from '../../../../driver/plan/machines/render';
import { PUBLIC_CLUSTERS, type PublicCluster } from '../../../support/public-clusters';
import { running, useTalosctl } from '../../../support/running-cluster';

const set = (raw: Mapping, key: string, value: unknown): Mapping => mapping(withValueAt(raw, key.split('.'), value));
const withPatch = (raw: Mapping, key: string, patch: object): Mapping =>
  set(raw, key, [valueAt(raw, key.split('.')) ?? [], patch].flat());

describe('adopt: the end of keepConfiguration', function () {
  this.timeout(120_000);
  useTalosctl();

  /** Releases up to 0.8 had no `talos.presets`, and wrote servers. @param replaced has got a new VM since. */
  async function ended(kind: PublicCluster, edit = (raw: Mapping) => raw, replaced = '') {
    const { live, proxmox, read } = await running(kind);
    const [findings, secrets] = [new Findings(), read('secrets')];
    const pairs = pairNodes(live, proxmox, findings);
    const options = { endpoint: 'https://192.0.2.2:8006', imageFactory: undefined, linstor: undefined };
    const { raw } = await describeMachines(composeStackFile(pairs, proxmox, options, findings).raw, pairs, secrets);
    const guessed = set(set(raw, 'talos.presets', undefined), 'cluster.timeServers', ['time.cloudflare.com']);
    const searches = { machine: { network: { disableSearchDomain: { $patch: 'delete' } } } };
    return endOfHolds({
      config: validate(edit(withPatch(guessed, 'talos.patches.cluster', searches))),
      applied: new Map(live.filter(({ name }) => name !== replaced).map((node) => [node.name, node.configuration])),
      render: (config, node) => render(config, node, secrets),
      encrypted: [],
    });
  }

  for (const name of ['guide', 'cloudInit', 'staticByName'] as const)
    it(`needs no restart and no guessed time server in the cluster ${name}`, async () => {
      const { disruptive, pending, appended } = await ended(PUBLIC_CLUSTERS[name]);
      assert.deepEqual(disruptive, []);
      assert.doesNotMatch(pending.map(({ setting }) => setting).join(), /Subnets|certSANs|time\.servers/);
      assert.deepEqual(
        appended.map(([at]) => at.join('.')),
        ['talos.patches.controlplane', 'talos.patches.worker'],
      );
    });

  it("keeps the owner's edits, also of a setting that prox-ops writes, and names those that restart a node", async () => {
    const edits = {
      machine: { sysctls: { 'vm.swappiness': '1' }, kubelet: { nodeIP: { validSubnets: ['!192.0.2.9/32'] } } },
    };
    const { disruptive, pending, replaced } = await ended(PUBLIC_CLUSTERS.cloudInit, (raw) =>
      set(withPatch(raw, 'nodes.work.patches', edits), 'cluster.timeServers', ['192.0.2.123']),
    );
    assert.deepEqual([disruptive, replaced], [['machine.kubelet.nodeIP'], []]);
    const shown = pending.map(({ node, setting }) => `${node} ${setting}`).join('\n');
    for (const edit of [/work .*swappiness/, /work .*validSubnets/, /ctrl .*time\.servers/]) assert.match(shown, edit);
    assert.doesNotMatch(shown, /ctrl .*validSubnets/);
  });

  it('changes nothing for a node that has got a new VM', async () => {
    const { appended, replaced, disruptive } = await ended(PUBLIC_CLUSTERS.guide, undefined, 'talos-e3f-g4h');
    assert.deepEqual(
      appended.map(([at]) => at.join('.')),
      ['talos.patches.controlplane', 'nodes.talos-i5j-k6l.patches'],
    );
    assert.deepEqual([replaced, disruptive], [[], []]);
  });
});

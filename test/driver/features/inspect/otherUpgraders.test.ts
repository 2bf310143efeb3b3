import assert from 'node:assert/strict';
import { inspectCluster, type TargetReleases } from '../../../../driver/features/inspect/inspect';
import { LivedIn } from '../../../operations/storage/livedIn';
import { RELEASE, type World } from '../../../operations/support/world';

const TUPPR = 'tuppr.home-operations.com';
const NEXT = { talos: 'v1.13.10' };
const NEXT_KUBERNETES = { kubernetes: RELEASE.kubernetes.replace(/\d+$/, '99') };
const [BLOCKS, WARNS] = [['blocker'], ['warning']];

describe('another upgrader in the cluster', () => {
  let world: World;

  beforeEach(() => {
    ({ world } = new LivedIn());
    for (const name of ['c1', 'c2', 'c3']) node(name).metadata.labels['node-role.kubernetes.io/control-plane'] = '';
  });

  const node = (name: string) => world.kubernetes.at(`/api/v1/nodes/${name}`);

  async function findings(target: TargetReleases) {
    const { kubernetes, talos, clock } = world;
    const { inPlace } = await clock.run(
      inspectCluster({ kubernetes, talos, apiServers: talos.apiServers }, target, clock),
    );
    return [...inPlace.blockers, ...inPlace.warnings].filter(({ code }) => code?.startsWith('other-upgrader'));
  }

  const severities = async (target: TargetReleases) => (await findings(target)).map(({ severity }) => severity);

  function tuppr(of: 'talos' | 'kubernetes', version: string, { spec, ...more }: Record<string, object> = {}): void {
    const object = { ...more, spec: { [of]: { version }, ...spec } };
    world.kubernetes.put(`/apis/${TUPPR}/v1alpha1/${of}upgrades/home`, object);
  }

  function plan(spec: object, status: object = {}): void {
    world.kubernetes.put('/apis/upgrade.cattle.io/v1/namespaces/system-upgrade/plans/home', { spec, status });
  }

  it('blocks a release that tuppr would undo, and says how to stop it', async () => {
    tuppr('talos', RELEASE.talos, { status: { phase: 'Completed' } });
    const [found, ...others] = await findings(NEXT);
    assert.deepEqual([found?.code, others], ['other-upgrader-disagrees', []]);
    assert.match(
      found?.message ?? '',
      /^tuppr would undo .* v1\.13\.10, because its TalosUpgrade home asks for v1\.13\.0/,
    );
    assert.match(found?.next?.text ?? '', /kubectl annotate talosupgrade home tuppr\S+\/suspend=true$/);
  });

  it('says when tuppr would undo the upgrade of nodes that it skips for now', async () => {
    const completedNodes = ((await world.kubernetes.list('/api/v1/nodes')) as { metadata: { name: string } }[]).map(
      ({ metadata }) => metadata.name,
    );
    tuppr('talos', RELEASE.talos, { status: { phase: 'Completed', completedNodes } });
    assert.match(
      (await findings(NEXT))[0]?.message ?? '',
      /v1\.13\.10 once its object changes or a node is added, because/,
    );
    tuppr('talos', RELEASE.talos, { status: { phase: 'Completed', completedNodes: completedNodes.slice(1) } });
    assert.match((await findings(NEXT))[0]?.message ?? '', /v1\.13\.10, because/);
  });

  it('is only named without a release, or for the other part', async () => {
    tuppr('talos', NEXT.talos);
    for (const target of [{}, NEXT_KUBERNETES]) assert.deepEqual(await severities(target), WARNS);
  });

  it('blocks the release that it installs, too, because two nodes could be down at once', async () => {
    tuppr('talos', NEXT.talos);
    assert.deepEqual(await severities(NEXT), BLOCKS);
  });

  it('blocks a release of Kubernetes, too', async () => {
    tuppr('kubernetes', RELEASE.kubernetes);
    assert.deepEqual([await severities(NEXT_KUBERNETES), await severities(NEXT)], [BLOCKS, WARNS]);
  });

  for (const [state, more] of Object.entries({
    'is suspended': { metadata: { name: 'home', annotations: { [`${TUPPR}/suspend`]: 'true' } } },
    'has failed': { status: { phase: 'Failed' } },
    'selects no node': { spec: { nodeSelector: { matchLabels: { pool: 'none' } } } },
  }))
    it(`does not block if it ${state}`, async () => {
      tuppr('talos', RELEASE.talos, more);
      assert.deepEqual(await severities(NEXT), WARNS);
    });

  it("follows a node's own version for tuppr", async () => {
    tuppr('talos', NEXT.talos);
    node('w1').metadata.annotations = { [`${TUPPR}/version`]: RELEASE.talos };
    assert.match((await findings(NEXT))[0]?.message ?? '', /undo the upgrade of w1 to/);
  });

  it('knows the Plans of the system-upgrade-controller by their jobs', async () => {
    const image = 'ghcr.io/siderolabs/talosctl';
    plan({ version: RELEASE.talos, upgrade: { image, args: ['upgrade'] } });
    assert.deepEqual([await severities(NEXT), await severities(NEXT_KUBERNETES)], [BLOCKS, WARNS]);
    plan({ upgrade: { image, args: ['upgrade-k8s'] } }, { latestVersion: RELEASE.kubernetes.slice(1) });
    assert.deepEqual([await severities(NEXT), await severities(NEXT_KUBERNETES)], [WARNS, BLOCKS]);
    plan({ version: 'v3', upgrade: { image: 'example.test/firmware' } });
    assert.deepEqual(await severities(NEXT), []);
  });
});

import assert from 'node:assert/strict';
import { setKey } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';

/** Each test continues with the cluster of the previous one. */
describe('the last update of a run that has recorded its changes itself', function () {
  this.timeout(30 * 60_000);
  let engine: EngineLab;

  before(async () => {
    const rollout = { watchTime: 0, firstWatchTime: 0, healthPasses: 1 };
    engine = await EngineLab.start({
      base: 118,
      nodes: ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'],
      rollout,
    });
    await engine.exits(0, 'up');
    await engine.lab.armed();
  });
  after(() => engine?.close());

  const json = async (...args: string[]) => JSON.parse((await engine.pulumi(args)).stdout) as unknown;
  const updates = async () => ((await json('stack', 'history', '--json')) as object[]).length;
  const setSysctl = (value: string) =>
    setKey(engine, 'talos.patches', { cluster: [{ machine: { sysctls: { 'vm.max_map_count': value } } }] });

  /** The engine orders resources and dependencies differently each time, and a provider its lists of defaults. */
  async function state() {
    const { deployment } = (await json('stack', 'export', '--show-secrets')) as {
      deployment: { resources: { urn: string }[] };
    };
    const isUrns = (value: unknown) => Array.isArray(value) && value.every((one) => String(one).startsWith('urn:'));
    // Only a direct update has this hook: the commands make its check themselves.
    const isOfDirectUpdate = (value: unknown) =>
      /^{"BeforeCreate":\["[\w-]+-has-its-etcd"]}$/.test(JSON.stringify(value));
    const sorted = (key: string, value: string[]) =>
      key === '__defaults' || (key === 'resourceHooks' && isOfDirectUpdate(value))
        ? undefined
        : isUrns(value)
          ? [...value].sort()
          : value;
    const byUrn = Object.fromEntries(deployment.resources.map((one) => [one.urn, one]));
    return JSON.parse(JSON.stringify(byUrn, sorted)) as unknown;
  }

  for (const [command, value] of [
    [['up'], '262147'],
    [['roll', '--yes'], '262148'],
  ] as const)
    it(`is skipped by ${command[0]}, and would have left the state as it is`, async () => {
      const before = await updates();
      setSysctl(value);
      await engine.exits(0, ...command);
      assert.equal(await updates(), before);
      const without = await state();
      assert.match(JSON.stringify(without), new RegExp(value));
      if (command[0] === 'up') await engine.exits(0, 'up');
      assert.equal(await updates(), before);
      await engine.pulumiSucceeds('up', '--yes', '--skip-preview', '--expect-no-changes');
      assert.deepEqual(await state(), without);
      // That update has reordered the state, so this program must write it once more.
      await engine.exits(0, 'up');
    });

  it('runs if something else is planned', async () => {
    const before = await updates();
    setSysctl('262149');
    setKey(engine, 'rollout.drainTimeout', 123);
    await engine.exits(0, 'up');
    assert.equal(await updates(), before + 1);
    await engine.pulumiSucceeds('preview', '--expect-no-changes');
  });
});

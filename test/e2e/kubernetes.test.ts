import assert from 'node:assert/strict';
import { editStack, generations, powerCut, waitForOutput } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';
import { VersionSkew } from '../support/version-skew';

const CONTROL_PLANES = ['k8s-ctrl-1'];
const WORKERS = ['k8s-work-1', 'k8s-work-2'];
const TALOS = 'v1.11.3';
const OLD = 'v1.31.9';
const NEW = 'v1.32.9';

/** Upgrades follow Kubernetes' version skew policy: all API servers first, then the kubelets. */
describe('a Kubernetes upgrade in place', () => {
  let engine: EngineLab;
  let skew: VersionSkew;
  let built: Record<string, number>;

  before(async () => {
    engine = await EngineLab.start({
      base: 117,
      nodes: [...CONTROL_PLANES, ...WORKERS],
      rollout: { healthPasses: 1 },
      linstor: { placeCount: 1 },
    });
    editStack(engine, (document) => {
      document.setIn(['config', 'prox-ops:releases', 'a', 'kubernetes'], OLD);
    });
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
    built = generations(engine);
    skew = await VersionSkew.watch(engine);
  });

  after(async () => {
    await skew?.stop();
    await engine?.close();
  });

  it('resumes after a run was killed at the first worker', async () => {
    const changed = await engine.proxOps('release', TALOS, '--kubernetes', NEW);
    assert.equal(changed.code, 0, changed.output);
    const driver = engine.begin('roll', '--yes', '--strategy', 'in-place', '--json');
    const finished = engine.finished(driver);
    await waitForOutput(driver, /"phase\.started","node":"k8s-work-1","phase":"join"/);
    powerCut(driver);
    await finished;
    const roll = await engine.proxOps('roll', '--yes', '--strategy', 'in-place');
    assert.equal(roll.code, 0, roll.output);
    assert.match(roll.output, /k8s-work-2: updated in/);
    assert.deepEqual(skew.violations, []);
    assert.deepEqual(skew.versions, { kubelets: [NEW], servers: [NEW] });
  });

  it('restarted no machine, and a preview shows no change', async () => {
    assert.deepEqual(generations(engine), built);
    const downs = engine.lab.world.events.all().filter(({ type }) => type === 'machine.down');
    assert.deepEqual(downs, []);
    const preview = await engine.pulumi(['preview', '--expect-no-changes']);
    assert.equal(preview.code, 0, preview.output);
    await assertInvariants(engine);
  });
});

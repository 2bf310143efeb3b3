import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';

describe('a line that accepts the loss of a volume on the system disk of w3', function () {
  this.timeout(120_000);
  const MINOR = 'release v1.13.1 --kubernetes v1.34.1';
  const REPLACE = 'roll --replace w3';
  let day: BadDay;

  const machines = () => day.site.site.world.machines;
  const actionOfW3 = async () => (await day.site.plan())?.nodes.find(({ name }) => name === 'w3')?.action;

  beforeEach(async () => {
    day = await BadDay.start();
    const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w3'] }];
    day.site.site.world.api.put('/api/v1/persistentvolumes/documents', {
      metadata: { uid: 'documents' },
      spec: {
        hostPath: { path: '/var/local-path/documents' },
        claimRef: { namespace: 'default', name: 'documents' },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      },
      status: { phase: 'Bound' },
    });
  });

  async function paste(): Promise<void> {
    const { exitCode, blockers = [], printed } = await day.run(REPLACE);
    assert.deepEqual([exitCode, blockers.map(({ code }) => code)], [2, ['last-copy']], printed);
    day.edit({ 'rollout.expendableVolumes': blockers[0]?.lost });
  }

  it('repairs the node after its disk has died, and does not delete what the owner restores into that volume', async () => {
    await day.outages.loseSystemDisk('w3');
    await paste();
    const repair = await day.run(REPLACE);
    assert.equal(repair.exitCode, 0, repair.printed);
    const { exitCode, begun, printed } = await day.run(REPLACE);
    assert.deepEqual([exitCode, begun], [2, []], printed);
    assert.deepEqual(day.site.violations(), []);
  });

  it('is not used for a minor release, which keeps the VM unless a pattern names the volume', async () => {
    await paste();
    await day.run(MINOR);
    assert.equal(await actionOfW3(), 'upgrade');
    day.edit({ 'rollout.expendableVolumes': ['default/documents@*'] });
    assert.equal(await actionOfW3(), 'replace');
  });

  it('is enough for the rollback of a new VM that fails', async () => {
    await day.run(MINOR);
    await day.run('roll --nodes c1,c2,c3');
    await paste();
    const { release, generation } = machines().of('w3')!;
    // Its kubelet must report, so that the Node has the id of the new machine.
    const { onBoot } = machines();
    machines().onBoot = (vm) => {
      machines().onBoot = onBoot;
      onBoot(vm);
      vm.broken = 'memory';
    };
    const { printed } = await day.run(REPLACE);
    const after = machines().of('w3')!;
    assert.ok(after.generation > generation, printed);
    assert.deepEqual([after.release.talos, day.site.isUnfinished()], [release.talos, false], printed);
    assert.deepEqual(day.site.violations(), []);
  });
});

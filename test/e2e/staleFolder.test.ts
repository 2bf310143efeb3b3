import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generations, release, talosVersions } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';

const NODE = 'k8s-work-1';
const NODES = ['k8s-ctrl-1', NODE, 'k8s-work-2', 'k8s-work-3'];

/** Each test continues with the cluster of the previous one. */
describe('a folder whose state is older than the cluster', () => {
  let engine: EngineLab;

  async function expectExit(code: number, ...command: string[]): Promise<string> {
    const finished = await engine.proxOps(...command);
    assert.equal(finished.code, code, finished.output);
    return finished.output;
  }

  /** Afterwards, the state and the stack file are as they were. */
  async function inOtherFolder(act: () => Promise<unknown>): Promise<void> {
    const [state, stackFile] = [join(engine.project, 'old.json'), readFileSync(engine.stackFile)];
    assert.equal((await engine.pulumi(['stack', 'export', '--file', state])).code, 0);
    await act();
    assert.equal((await engine.pulumi(['stack', 'import', '--file', state])).code, 0);
    writeFileSync(engine.stackFile, stackFile);
  }

  before(async () => {
    engine = await EngineLab.start({ base: 142, nodes: NODES, rollout: { healthPasses: 1, strategy: 'replace' } });
    await release(engine, 'v1.12.4');
    await expectExit(0, 'up');
    await engine.lab.armed();
  });

  after(async () => {
    await engine?.close();
  });

  it('changes nothing, and names the newer release', async () => {
    await inOtherFolder(async () => {
      await release(engine, 'v1.12.5');
      await expectExit(0, 'roll', '--yes', '--nodes', NODE);
    });
    const before = generations(engine);
    for (const command of [['plan'], ['up', '--yes'], ['roll', '--yes', '--replace', NODE]])
      assert.match(
        await expectExit(2, ...command),
        /k8s-work-1 has Talos v1\.12\.5, but the state has v1\.12\.4[^]*catch-up/,
      );
    assert.deepEqual(generations(engine), before);
  });

  it('continues the rollout of the other folder after catch-up', async () => {
    const before = generations(engine);
    await expectExit(0, 'catch-up');
    await expectExit(0, 'roll', '--yes', '--nodes', NODE, 'k8s-work-2');
    assert.equal(generations(engine)[NODE], before[NODE]);
    assert.equal(talosVersions(engine)['k8s-work-2'], 'v1.12.5');
  });
});

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { cordoned, editStack, generations, powerCut, release, rollAt, talosVersions } from '../support/engine-cluster';
import { HandmadeLab } from '../support/handmade-lab';
import { assertInvariants } from '../support/invariants';

const ODD_NAME = 'k8s-work-1';

describe('adopting a cluster that was built by hand', () => {
  let handmade: HandmadeLab;
  let found: { writes: string[]; machines: Record<string, number> };

  const untouched = (): void => {
    assert.deepEqual(handmade.writes(), found.writes);
    assert.deepEqual(generations(handmade.engine), found.machines);
  };

  before(async () => {
    handmade = await HandmadeLab.start(131);
    await handmade.cordon('k8s-work-2');
    found = { writes: handmade.writes(), machines: generations(handmade.engine) };
  });

  after(async () => {
    await handmade?.engine.close();
  });

  it('shows the stack file and the differences in a dry run, and writes nothing', async () => {
    const { code, stdout, output } = await handmade.adopt('--dry-run');
    assert.equal(code, 0, output);
    assert.match(stdout, /what\s+│ now\s+│ prox-ops would create\s+│ what to do/);
    assert.match(stdout, /vmName: Talos-Worker\.01/);
    assert.match(stdout, /vm\.max_map_count/);
    assert.equal(existsSync(handmade.engine.stackFile), false);
    untouched();
  });

  it('writes a stack file with which the first preview changes nothing', async () => {
    const adopted = await handmade.adopt();
    assert.equal(adopted.code, 0, adopted.output);
    const { config } = parse(readFileSync(handmade.engine.stackFile, 'utf8')) as {
      config: Record<string, Record<string, Record<string, unknown>>>;
    };
    assert.deepEqual(config['prox-ops:nodes']?.['k8s-work-4']?.['pci'], ['thor-gpu']);
    assert.deepEqual(config['prox-ops:nodes']?.['k8s-work-2']?.['hardware'], { memory: 65_536, disk: 120 });
    const preview = await handmade.engine.pulumi(['preview', '--json']);
    assert.equal(preview.code, 0, preview.output);
    const { steps } = JSON.parse(preview.stdout) as { steps: { op: string; urn: string }[] };
    assert.deepEqual(
      steps.filter(({ op }) => op !== 'same'),
      [],
    );
    untouched();
  });

  it('stores no secret in plain text in the state', async () => {
    const exported = await handmade.engine.pulumi(['stack', 'export']);
    const secrets = parse(readFileSync(handmade.made.secrets, 'utf8')) as {
      cluster: { secret: string };
      certs: Record<string, { key: string }>;
    };
    const keys = Object.values(secrets.certs).map(({ key }) => key);
    for (const secret of [secrets.cluster.secret, ...keys]) assert.equal(exported.stdout.includes(secret), false);
  });

  it('changes no machine in the first update, and leaves a cordoned node cordoned', async () => {
    // The lab has a pod without a controller, which may run on the node that is replaced later.
    editStack(handmade.engine, (document) => {
      document.setIn(['config', 'prox-ops:rollout', 'evictUnmanagedPods'], true);
    });
    const up = await handmade.engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    untouched();
    assert.equal(await cordoned(handmade.engine, 'k8s-work-2'), true);
  });

  it('does not overwrite the stack file without --overwrite', async () => {
    const again = await handmade.adopt();
    assert.equal(again.code, 1, again.output);
    assert.match(again.output, /already exists\. Use --overwrite/);
  });

  it('refuses to roll while a person has a node cordoned', async () => {
    const { engine } = handmade;
    await release(engine, 'v1.12.4');
    const blocked = await engine.proxOps('roll', '--yes', '--nodes', ODD_NAME);
    assert.equal(blocked.code, 2, blocked.output);
    assert.match(blocked.output, /node k8s-work-2[\s\S]*not cordoned by prox-ops/);
    untouched();
  });

  it('restores an adopted worker with abort after a roll was killed during its drain', async () => {
    const { engine } = handmade;
    await handmade.cordon('k8s-work-2', false);
    const { driver, finished } = await rollAt(engine, ODD_NAME, 'evacuate');
    powerCut(driver);
    await finished;
    const abort = await engine.proxOps('abort', ODD_NAME);
    assert.equal(abort.code, 0, abort.output);
    assert.deepEqual(generations(engine), found.machines);
    assert.equal(await cordoned(engine, ODD_NAME), false);
    await assertInvariants(engine);
  });

  it('replaces an adopted worker and removes its adopted settings from the stack file', async () => {
    const { engine } = handmade;
    const roll = await engine.proxOps('roll', '--yes', '--nodes', ODD_NAME);
    assert.equal(roll.code, 0, roll.output);
    assert.equal(talosVersions(engine)[ODD_NAME], 'v1.12.4');
    const { config } = parse(readFileSync(engine.stackFile, 'utf8')) as {
      config: { 'prox-ops:adopted': { nodes: Record<string, unknown> } };
    };
    const kept = Object.keys(config['prox-ops:adopted'].nodes);
    assert.equal(kept.includes(ODD_NAME), false);
    assert.equal(kept.length, 5);
    const changed = Object.entries(generations(engine)).filter(
      ([name, generation]) => found.machines[name] !== generation,
    );
    assert.deepEqual(
      changed.map(([name]) => name),
      [ODD_NAME],
    );
    await assertInvariants(engine);
  });
});

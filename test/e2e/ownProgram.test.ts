import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { useLab } from '../support/lab-suite';
import { FIRST, operations, SECOND, setFiles, SPARE, WORKER, writeProgram } from '../support/owners-program';
import { Scripts } from '../support/script';
import { REPOSITORY } from '../support/stack-files';
import { testAfterDestroy } from './cases/afterDestroy';
import { testOwnersEdits } from './cases/ownersEdits';
import { testOwnersResources } from './cases/ownersResources';
import { testOwnScript } from './cases/ownScript';

const NODES = [FIRST, WORKER, SECOND, SPARE];
/** The VMs and the template of test/fixtures/ownersProgram.js. */
const OWN_VMS = [500, 501, 502];

describe("a stack with the owner's own VMs, other resources and scripts", () => {
  const engine = useLab({ nodes: NODES, linstor: { placeCount: 2 }, base: 131 });
  const folder = () => join(dirname(engine.project), 'scripts');
  const scripts = new Scripts(engine, folder);
  const ownVms = () => structuredClone(OWN_VMS.map((id) => engine.lab.parts.proxmox.site.vms.find(id)));
  let built: ReturnType<typeof ownVms>;

  before('a script builds the cluster', async () => {
    mkdirSync(join(folder(), 'node_modules'), { recursive: true });
    symlinkSync(REPOSITORY, join(folder(), 'node_modules/prox-ops'));
    writeProgram(engine);
    setFiles(engine, { photos: 'photos-1', notes: 'notes-1' });
    const [up, status] = await scripts.succeeds('return [await stack.up(run), await stack.status()];');
    assert.deepEqual([up.outcome, status.nodes.length], ['done', NODES.length]);
    assert.deepEqual(
      up.record.nodes.map(({ name, outcome }: Record<string, string>) => `${name} ${outcome}`).sort(),
      NODES.map((name) => `${name} added`),
    );
    await engine.lab.armed();
    built = ownVms();
    assert.ok(built.every(Boolean));
    operations(engine);
  });

  afterEach(() => assert.deepEqual(ownVms(), built));

  testOwnersEdits(engine);
  testOwnScript(engine, scripts);
  testOwnersResources(engine);
  testAfterDestroy(engine);
});

import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Deployment } from '../../driver/engine/state/deployment';
import { GUARD_TYPE, VM_TYPE } from '../../driver/engine/state/state';
import { LAB_STACK } from '../../lab/inventory/project';
import { generations, powerCut, runUntil, setKey, signalFamily } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { SMALL, useLab } from '../support/lab-suite';
import { testNetwork } from '../support/network';
import { startPostgres } from '../support/postgres';
import { phaseOf } from '../support/run-events';
import { REPOSITORY } from '../support/stack-files';
import { startVault } from '../support/vault';

const BASE = 30;
const [FIRST, SECOND] = ['k8s-work-1', 'k8s-work-2'];

/** The driver cannot reach the files of this backend. Each test continues the one before. */
describe('a cluster with its state in PostgreSQL and its key in Vault', () => {
  const engine = useLab({ ...SMALL, base: BASE, rollout: { lockTimeout: 5 } });
  let postgres: Awaited<ReturnType<typeof startPostgres>>;
  let vault: Awaited<ReturnType<typeof startVault>>;
  const exits = async (code: number, ...args: string[]) => {
    const output = await engine.exits(code, ...args);
    for (const secret of [postgres.password, vault.environment.VAULT_SERVER_TOKEN])
      assert.ok(!output.includes(secret), output);
    return output;
  };
  const folder = (name: string) => join(dirname(engine.project), name);
  const clone = (name: string) => {
    const filter = (path: string) => !path.endsWith('.prox-ops');
    cpSync(engine.project, folder(name), { recursive: true, verbatimSymlinks: true, filter });
    return ['--cwd', folder(name)];
  };
  const assertGuarded = async ({ templates = true } = {}) => {
    const { deployment } = JSON.parse(await engine.pulumiSucceeds('stack', 'export')) as Deployment;
    const ids = (wanted: string) => deployment.resources!.flatMap(({ type, id }) => (type === wanted ? [id] : []));
    if (templates) assert.ok(ids(VM_TYPE).length > SMALL.nodes.length);
    else assert.equal(ids(VM_TYPE).length, SMALL.nodes.length);
    assert.deepEqual(ids(GUARD_TYPE).sort(), ids(VM_TYPE).sort());
  };
  const initStack = () => engine.pulumiSucceeds('stack', 'init', LAB_STACK, '--secrets-provider', vault.provider);

  before(async () => {
    [postgres, vault] = await Promise.all([startPostgres(), startVault()]);
    const state = { PULUMI_BACKEND_URL: postgres.url, PULUMI_CONFIG_PASSPHRASE_FILE: '' };
    Object.assign(engine.environment, state, vault.environment);
    await initStack();
  });

  after(() => postgres?.stop());
  after(() => vault?.stop());

  it('builds the cluster', async () => {
    await exits(0, 'up', '--yes');
    await engine.lab.armed();
    assert.equal(engine.lab.status().machines.length, SMALL.nodes.length);
  });

  it('changes a setting, and records it in the state', async () => {
    const before = generations(engine);
    setKey(engine, `nodes.${FIRST}.patches`, [{ machine: { sysctls: { 'vm.max_map_count': '262147' } } }]);
    await exits(0, 'up', '--yes');
    assert.deepEqual(generations(engine), before);
    await engine.pulumiSucceeds('preview', '--expect-no-changes');
    const kept = readFileSync(join(engine.project, '.prox-ops', `state-before-edit-${LAB_STACK}.json`), 'utf8');
    assert.match(kept, /"ciphertext"/);
    assert.doesNotMatch(kept, /"plaintext"/);
  });

  it('refuses a second run while an update runs, and finishes the replacement after a kill', async () => {
    const before = generations(engine);
    const other = clone('second');
    const { driver, finished } = await runUntil(engine, phaseOf(FIRST, 'create VM'), 'roll', '-y', '--replace', FIRST);
    signalFamily(driver, 'SIGSTOP');
    assert.match(await exits(5, 'abort', '--yes', ...other), /The stack is locked: held by/);
    await exits(5, 'unlock', ...other);
    powerCut(driver);
    await finished;
    await exits(0, 'roll', '--yes');
    const after = generations(engine);
    assert.ok(after[FIRST]! > before[FIRST]!);
    assert.equal(after[SECOND], before[SECOND]);
    assert.match(await exits(0, 'unlock'), /not locked/);
  });

  it('shows a pause to another folder, whose unattended run obeys it', async () => {
    const other = clone('third');
    const reason = 'The photos are being copied to the new disk. '.repeat(12);
    await exits(0, 'pause', '--reason', reason);
    assert.ok((await exits(0, 'roll', '--unattended', ...other)).replaceAll(/\s+/g, ' ').includes(reason));
    await exits(0, 'pause', '--clear', ...other);
    assert.doesNotMatch(await exits(0, 'status'), /paused/);
  });

  it('restores a lost state from a backup into an empty folder', async () => {
    const [archive, passphrase, empty] = [folder('home.age'), folder('phrase'), folder('empty')];
    writeFileSync(passphrase, 'a passphrase for this archive');
    await exits(0, 'backup', archive, '--passphrase-file', passphrase);
    writeFileSync(folder('empty.json'), '{"version":3,"deployment":{}}');
    await engine.pulumiSucceeds('stack', 'import', '--file', folder('empty.json'));
    mkdirSync(empty);
    cpSync(join(engine.project, 'Pulumi.yaml'), join(empty, 'Pulumi.yaml'));
    for (const name of ['node_modules', 'lab']) symlinkSync(join(REPOSITORY, name), join(empty, name));
    await exits(0, 'restore', archive, '--passphrase-file', passphrase, '--cwd', empty);
    await assertGuarded();
    assert.match(await exits(0, 'status', '--exit-code', '--cwd', empty), new RegExp(FIRST));
  });

  it('adopts the cluster after its stack is lost, and destroys it', async () => {
    await exits(0, 'talosconfig', 'talosconfig');
    const { imageFactoryUrl, linstorUrl } = testNetwork(BASE);
    await engine.pulumiSucceeds('stack', 'rm', '--force', '--yes', '--preserve-config');
    rmSync(engine.stackFile);
    await initStack();
    const more = ['--image-factory', imageFactoryUrl, '--linstor-url', linstorUrl];
    const before = generations(engine);
    await exits(0, 'adopt', '--yes', '--talosconfig', 'talosconfig', ...more);
    await assertGuarded({ templates: false });
    await exits(0, 'up', '--yes');
    await assertGuarded();
    assert.deepEqual(generations(engine), before);
    await assertInvariants(engine);
    await exits(0, 'destroy', '--yes');
    assert.deepEqual(engine.lab.status().machines, []);
    assert.deepEqual(readdirSync(engine.lab.directory.temporary), []);
  });
});

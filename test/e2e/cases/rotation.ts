import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { nearExpiry } from '../../../driver/engine/access/expiry';
import type { SecretAge } from '../../../driver/features/secrets/ages';
import { ageCertificates, type Credentials, credentialsOf } from '../../support/aged-certificates';
import { editStack, generations, powerCut } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { assertNoChange } from '../../support/lab-suite';
import { privateValues } from '../../support/state-secrets';

interface Ages {
  authority: string;
  ages: (Omit<SecretAge, 'expires'> & { expires?: string })[];
}

/** Needs a cluster without pending changes, and leaves it with another token. */
export function testRotation(engine: EngineLab): void {
  describe('rotating client credentials and the Proxmox token', () => {
    let folder: string;
    let copy: string;

    before(async () => {
      folder = mkdtempSync(join(tmpdir(), 'prox-ops-rotate-'));
      copy = join(folder, 'copy.yaml');

      const command = 'printf %s "$PROXMOX_VE_API_TOKEN" | pulumi config set --secret prox-ops:proxmoxToken';
      const set = await engine.runWith({}, 'bash', '-c', command);
      assert.equal(set.code, 0, set.output);

      const exported = await engine.proxOps('secrets', 'export', copy);
      assert.equal(exported.code, 0, exported.output);
    });

    after(async () => {
      rmSync(folder, { recursive: true, force: true });
    });

    async function ages(): Promise<Ages> {
      const { code, stdout, output } = await engine.proxOps('secrets', '--json');
      assert.equal(code, 0, output);
      return JSON.parse(stdout) as Ages;
    }

    async function clientAges(): Promise<(string | undefined)[]> {
      return (await ages()).ages
        .filter(({ name }) => name.startsWith('client certificate'))
        .map(({ expires }) => expires);
    }

    /** Asserts that kubectl and talosctl work with the credentials. */
    async function assertWorking({ talosconfig, kubeconfig }: Credentials): Promise<void> {
      const [talosFile, kubeFile] = [join(folder, 'talosconfig'), join(folder, 'kubeconfig')];
      writeFileSync(talosFile, talosconfig, { mode: 0o600 });
      writeFileSync(kubeFile, kubeconfig, { mode: 0o600 });
      const nodes = await engine.runWith({}, 'kubectl', '--kubeconfig', kubeFile, 'get', 'nodes', '-o', 'name');
      assert.equal(nodes.code, 0, nodes.output);
      assert.equal(nodes.stdout.trim().split('\n').length, engine.lab.status().machines.length);
      const address = engine.lab.status().machines.find(({ node }) => node === 'k8s-ctrl-1')?.address ?? '';
      const target = ['--talosconfig', talosFile, '--endpoints', address, '--nodes', address];
      const version = await engine.runWith({}, 'talosctl', 'version', ...target);
      assert.equal(version.code, 0, version.output);
    }

    async function assertRefused(
      refused: Promise<{ code: number | null; output: string }>,
      code: number,
      message: RegExp,
    ) {
      const before = await credentialsOf(engine);
      const found = await refused;
      assert.match(found.output, message);
      assert.equal(found.code, code, found.output);
      assert.deepEqual(await credentialsOf(engine), before);
    }

    async function assertNoSecretIn(output: string): Promise<void> {
      const exported = await engine.pulumi(['stack', 'export', '--show-secrets']);
      const values = privateValues(exported.stdout);
      assert.ok(values.length > 10);
      for (const value of values) assert.equal(output.includes(value), false);
    }

    function clientKeys({ talosconfig, kubeconfig }: Credentials): unknown[] {
      const talos = parse(talosconfig) as { contexts: Record<string, { key: string }> };
      const kubernetes = parse(kubeconfig) as { users: { user: { 'client-key-data': string } }[] };
      return [...Object.values(talos.contexts).map(({ key }) => key), kubernetes.users[0]?.user['client-key-data']];
    }

    it('does nothing without a terminal and without --yes', async () => {
      await assertRefused(engine.proxOps('secrets', 'rotate'), 1, /Pass --yes/);
    });

    it('is refused while other changes are pending', async () => {
      const text = readFileSync(engine.stackFile, 'utf8');
      editStack(engine, (document, nodes) => document.setIn([...nodes, 'k8s-work-1', 'tags'], ['blue']));
      await assertRefused(engine.proxOps('secrets', 'rotate', '--yes'), 2, /pending.*k8s-work-1/);
      writeFileSync(engine.stackFile, text);
    });

    it('changes nothing when no control plane accepts the new credentials', async () => {
      const { faults } = engine.lab;
      faults.set('talos-unreachable', 'k8s-ctrl-1');
      await assertRefused(engine.proxOps('secrets', 'rotate', '--yes'), 2, /new talosconfig/);
      faults.clear();
    });

    it('resumes after a kill', async () => {
      const before = await credentialsOf(engine);
      const state = () => readFileSync(join(engine.lab.directory.state, '.pulumi/stacks/prox-ops/lab.json'), 'utf8');
      const [unchanged, driver] = [state(), engine.begin('secrets', 'rotate', '--yes')];
      const finished = engine.finished(driver);
      // Its first write stores the new credentials, and its last one gives them out.
      while (state() === unchanged && driver.exitCode === null) await sleep(20);
      powerCut(driver);
      await finished;
      assert.deepEqual(await credentialsOf(engine), before);
      const { code, output } = await engine.proxOps('secrets', 'rotate', '--yes');
      assert.equal(code, 0, output);
      assert.match(output, /interrupted/);
      const now = await credentialsOf(engine);
      assert.notDeepEqual(now, before);
      await assertWorking(now);
      await assertInvariants(engine);
    });

    describe('with a new Proxmox token', () => {
      let file: string;

      before(() => {
        file = join(folder, 'token');
      });

      it('is refused when Proxmox does not accept the token, which is never logged', async () => {
        const unknown = 'root@pam!nobody=12345678-1234-1234-1234-123456789abc';
        writeFileSync(file, `${unknown}\n`, { mode: 0o600 });
        const refused = engine.proxOps('secrets', 'rotate', '--yes', '--proxmox-token', file);
        await assertRefused(refused, 2, /root@pam!nobody: .*401/);
        assert.equal((await refused).output.includes('123456789abc'), false);
        writeFileSync(file, 'nonsense', { mode: 0o600 });
        await assertRefused(
          engine.proxOps('secrets', 'rotate', '--yes', '--proxmox-token', file),
          2,
          /USER@REALM!ID=UUID/,
        );
      });

      /** Changes the state as if it had the token since that day. */
      async function backdateToken(day: string): Promise<void> {
        const state = join(folder, 'state.json');
        await engine.pulumi(['stack', 'export', '--file', state]);
        const exported = JSON.parse(readFileSync(state, 'utf8')) as {
          deployment: { resources: Record<string, unknown>[] };
        };
        for (const resource of exported.deployment.resources)
          if (resource.type === 'pulumi:providers:proxmoxve') Object.assign(resource, { created: day, modified: day });
        writeFileSync(state, JSON.stringify(exported), { mode: 0o600 });
        const imported = await engine.pulumi(['stack', 'import', '--file', state]);
        assert.equal(imported.code, 0, imported.output);
      }

      async function tokenAge(): Promise<unknown[]> {
        const { ages: all } = await ages();
        const found = all.find(({ name }) => name === 'Proxmox API token');
        return [(found?.days ?? 0) > 90, found?.due];
      }

      it('can be planned on day 340, when the certificates and the token are due', async () => {
        await ageCertificates(engine, 340);
        await backdateToken('2026-01-01T00:00:00Z');
        assert.deepEqual(await tokenAge(), [true, true]);
        const output = await engine.exits(0, 'plan');
        assert.match(output, /client certificates.*expire/);
        assert.doesNotMatch(output, /changed since the first build|error/i);
      });

      it('replaces them without touching a machine or the Talos secrets, and the old token can be removed', async () => {
        const [machines, before, given] = [generations(engine), await clientAges(), await credentialsOf(engine)];
        const { byHand } = engine.lab.parts.proxmox;
        const token = byHand.makeToken('root@pam!second');
        writeFileSync(file, `${token}\n`, { mode: 0o600 });
        const output = await engine.exits(0, 'secrets', 'rotate', '--yes', '--proxmox-token', file, '--reason', 'due');
        for (const name of ['talosconfig', 'kubeconfig']) assert.match(output, new RegExp(`${name}.*revoked`));
        assert.match(output, /prox-ops@pve!lab/);
        assert.doesNotMatch(output, /To renew them/);
        await assertNoSecretIn(output);
        assert.equal(readFileSync(engine.stackFile, 'utf8').includes(token.split('=')[1] ?? ''), false);

        const now = await credentialsOf(engine);
        assert.equal(nearExpiry(now), undefined);
        for (const key of clientKeys(given)) assert.equal(clientKeys(now).includes(key), false);
        await assertWorking(now);
        // Old certificates cannot be revoked, as the output says.
        await assertWorking(given);
        const after = await clientAges();
        assert.equal(after.length, 2);
        assert.ok(
          after.every((expires, index) => (expires ?? '') > (before[index] ?? '')),
          `${after.join()} ${before.join()}`,
        );
        assert.deepEqual([generations(engine), await tokenAge()], [machines, [false, false]]);
        await engine.exits(0, 'secrets', 'check', copy);

        byHand.removeToken('prox-ops@pve!lab');
        // verify fails in a project without a snapshot.
        await engine.exits(0, 'snapshot');
        await engine.exits(0, 'verify');
        await assertNoChange(engine);
      });

      it('leaves credentials that work in a roll', async () => {
        await engine.exits(0, 'roll', '--yes', '--replace', 'k8s-work-2');
        await assertWorking(await credentialsOf(engine));
        await assertInvariants(engine);
      });
    });
  });
}

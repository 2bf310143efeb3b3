import assert from 'node:assert/strict';
import { createReadStream, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { runInNewContext } from 'node:vm';
import { fromLease, toLease } from '@prox-ops/operations/lease/leaseRecord';
import semver from 'semver';
import { parse } from 'yaml';
import { machineDigest } from '../../config/automation/wantedMachine';
import { bootConfiguration } from '../../config/nodes/bootConfiguration';
import { planCluster } from '../../config/plan';
import { parsePins } from '../../config/shapes/pins';
import { type Deployment, plain, type StateEntry } from '../../driver/engine/state/deployment';
import type { ReadableStack } from '../../driver/engine/state/directRead';
import { readState, type StackState, VM_TYPE } from '../../driver/engine/state/state';
import { hasAppliedInputs } from '../../driver/engine/vms/appliedVm';
import { unpackArchive } from '../../driver/features/backup/archive';
import { decrypt } from '../../driver/features/backup/encryption';
import { readCopy } from '../../driver/features/secrets/copy';
import { heldSecrets } from '../../driver/features/secrets/held';
import { runEvents } from '../../driver/run/eventLog';
import { reportOf } from '../../driver/run/runReport';
import { checkStackText } from '../../driver/stack/stackDocument';
import { readStackFile } from '../../driver/stack/stackFile';
import { RELEASES } from '../compat/releases';
import { ADOPTED, archiveFile, BATCH, machinesOf, readFixture, SECRETS_COPY, type StoredCluster } from './fixture';

const WORKER = 'lab-work-1';
const STACK_FILE = 'Pulumi.lab.yaml';

let root: string;

/** A project with the fixture's files and this state. */
function stackWith({ files, keys }: StoredCluster, state: Deployment): ReadableStack {
  const workDir = mkdtempSync(join(root, 'project-'));
  for (const [path, text] of Object.entries({ ...files, '.gitignore': SECRETS_COPY })) {
    mkdirSync(dirname(join(workDir, path)), { recursive: true });
    writeFileSync(join(workDir, path), text, { mode: 0o600 });
  }
  const envVars = { PULUMI_BACKEND_URL: 'file://.', PULUMI_CONFIG_PASSPHRASE: keys.passphrase };
  const exportStack = () => Promise.resolve(structuredClone(state));
  return { name: 'lab', workspace: { workDir, envVars }, exportStack, getAllConfig: () => assert.fail('needs no CLI') };
}

/** The resources as Pulumi reads them, without any migration. */
const storedEntries = ({ deployment }: Deployment) => plain(deployment.resources) as StateEntry[];

/** A migration may change types, but keeps each resource with its name and its id. */
function assertHasAll(entries: StateEntry[], stored: StateEntry[]): void {
  const label = ({ urn, id }: StateEntry) => `${urn.split('::').at(-1)} ${id}`;
  assert.deepEqual(entries.map(label).sort(), stored.map(label).sort());
}

/** Pulumi runs this code from the state to delete a resource, before prox-ops could migrate it. */
function assertProvidersLoad(state: Deployment): void {
  const load = createRequire(__filename);
  const codes = new Set(storedEntries(state).flatMap(({ outputs }) => (outputs?.['__provider'] as string) ?? []));
  assert.ok(codes.size > 0);
  for (const code of codes) {
    const exports: { handler?: () => { create?: unknown } } = {};
    runInNewContext(code, { exports, require: load });
    assert.equal(typeof exports.handler?.().create, 'function', code);
    // The code of 0.1.0 loads the package only inside of each method.
    for (const [, name = ''] of code.matchAll(/\boperations\.(\w+)/g))
      assert.equal(typeof load('@prox-ops/operations')[name], 'function', name);
  }
}

function nodesIn(state: StackState, { nodes }: StoredCluster) {
  return nodes.map(({ name }) => {
    const { vmId } = state.ofNode(name).find(({ type }) => type === VM_TYPE)?.inputs ?? {};
    return { name, vmId, talos: state.releaseOf(name)?.talos };
  });
}

/** Each value with its path, without those that today's events may name in another way. */
function valuesOf(value: unknown, path = ''): string[] {
  if (typeof value !== 'object' || value === null) return [`${path}=${String(value)}`];
  return Object.entries(value).flatMap(([key, inner]) =>
    ['v', 'phase', 'outcome'].includes(key) ? [] : valuesOf(inner, `${path}.${key}`),
  );
}

const logsOf = ({ files }: StoredCluster) => Object.entries(files).filter(([path]) => path.endsWith('.jsonl'));

/** The tests that each fixture gets. */
function testCluster(fixture: StoredCluster): void {
  const { state, nodes, keys } = fixture;

  it('has a valid stack file with its nodes', async () => {
    const config = await readStackFile(join(stackWith(fixture, state).workspace.workDir, STACK_FILE));
    const planned = planCluster(config).nodes.map(({ name, vmId }) => [name, vmId]);
    assert.deepEqual(Object.fromEntries(planned), Object.fromEntries(nodes.map(({ name, vmId }) => [name, vmId])));
  });

  it('has a state with each resource, and with the VM, the release and the data disk of each node', async () => {
    const read = await readState(stackWith(fixture, state));
    assertHasAll(read.wholeStack(), storedEntries(state));
    assert.ok(read.isBuilt() && read.hasCredentials());
    assert.equal(read.joinedNodes().length, 2);
    assert.deepEqual(
      nodesIn(read, fixture),
      nodes.map(({ name, vmId, talos }) => ({ name, vmId, talos })),
    );
    for (const { name, dataDisk } of nodes) {
      assert.ok(hasAppliedInputs(read, name), name);
      const custody = read.custodyOf(name);
      assert.equal(custody === 'none', dataDisk === undefined, `${name}: ${custody}`);
      if (custody !== 'none' && custody !== 'ownedByVm') assert.deepEqual(read.dataVolumes(name), { 1: dataDisk });
    }
  });

  it('has the same Talos secrets in its state and in their copy', async () => {
    const stack = stackWith(fixture, state);
    const copy = await readCopy(join(stack.workspace.workDir, SECRETS_COPY), [keys.identity]);
    assert.deepEqual((await heldSecrets(stack))?.bundle, copy);
  });

  it('has provider code that finds its modules and functions', () => assertProvidersLoad(state));

  it('has event logs that keep each value of each event', async () => {
    const { workDir } = stackWith(fixture, state).workspace;
    assert.ok(logsOf(fixture).length > 0);
    for (const [path, text] of logsOf(fixture)) {
      const written = text.trimEnd().split('\n');
      const read = new Set(valuesOf(await runEvents(workDir, basename(path, '.jsonl'))));
      const lost = valuesOf(written.map((line) => JSON.parse(line))).filter((value) => !read.has(value));
      assert.deepEqual(lost, [], path);
    }
  });

  it('names no home folder and no host of the maintainer who made it', () => {
    const text = JSON.stringify({ ...fixture, examples: [] });
    assert.deepEqual(text.match(/.{40}\/(home|root|Users)\/.{40}/g), null);
    for (const [, log] of logsOf(fixture)) assert.match(log, /"user":"root","host":"laptop"/);
  });
}

describe('what earlier releases have stored', () => {
  before(() => (root = mkdtempSync(join(tmpdir(), 'prox-ops-stored-'))));
  after(() => rmSync(root, { recursive: true, force: true }));

  describe('a cluster that 0.8.0 has adopted', () => testCluster(readFixture(ADOPTED)));

  for (const [version, { archives }] of Object.entries(RELEASES))
    describe(`release ${version}`, () => {
      const fixture = readFixture(version);
      const { killed, keys } = fixture;

      testCluster(fixture);

      it('has the state of a killed rollout, which still knows the node and its data disk', async () => {
        const [built, cut] = [
          await readState(stackWith(fixture, fixture.state)),
          await readState(stackWith(fixture, killed.state)),
        ];
        assertHasAll(cut.wholeStack(), storedEntries(killed.state));
        assertProvidersLoad(killed.state);
        assert.deepEqual(cut.halfReplacedNodes(), [WORKER]);
        assert.deepEqual(cut.dataVolumes(WORKER), built.dataVolumes(WORKER));
      });

      it('has the event log of that rollout', async () => {
        const { command, outcome, nodes } = reportOf(
          await runEvents(stackWith(fixture, killed.state).workspace.workDir),
        );
        assert.deepEqual([command, outcome], ['roll', 'cut off']);
        assert.deepEqual(
          nodes.map(({ name, outcome, spans }) => [name, outcome, spans[0]?.phase]),
          [[WORKER, 'under way', 'preflight']],
        );
      });

      it('has the lease of that rollout, which is read and written again with each record', () => {
        const { spec, metadata } = killed.lease;
        const record = fromLease(killed.lease);
        assert.equal(record.holder, spec?.holderIdentity);
        assert.deepEqual(
          record.inProgress.map(({ node, vm }) => [node, vm]),
          [[WORKER, metadata.annotations?.['prox-ops.io/vm']]],
        );
        const again = toLease(record, metadata.namespace ?? '').metadata.annotations;
        const { 'prox-ops.io/step': step, ...records } = metadata.annotations ?? {};
        assert.deepEqual({ ...again, ...records }, again);
        // 0.1.0 has other names for the steps.
        assert.ok([step, 'last check'].includes(record.inProgress[0]?.step));
      });

      it('has the lease of a batch, which is read and written again with each node', () => {
        const record = fromLease(fixture.batchLease);
        assert.deepEqual([record.batch, record.inProgress], [['w1', 'w2'], BATCH]);
        assert.deepEqual(fromLease(toLease(record, 'ns')), record);
      });

      if (archives)
        it('has an archive with the state, the secrets, the access, the stack file and etcd', async () => {
          const sealed = () =>
            decrypt(createReadStream(archiveFile(version)), { identities: [keys.identity] }, version);
          const { manifest, access, state, secrets, files, etcd } = await unpackArchive(sealed, version);
          assert.deepEqual([manifest.cluster, manifest.stack, access.passphrase], ['lab', 'lab', keys.passphrase]);
          assert.match(access.proxmoxToken, /^\S+@\S+!\S+=\S+$/);
          assertHasAll(state.deployment.resources ?? [], storedEntries(fixture.state));
          assert.deepEqual(parse(secrets), (await heldSecrets(stackWith(fixture, fixture.state)))?.bundle);
          const { config } = checkStackText(String(files.find(({ path }) => path === STACK_FILE)?.content));
          assert.deepEqual(Object.keys(config?.nodes ?? {}), ['lab-ctrl-1', WORKER]);
          assert.ok((await buffer(etcd.read())).includes(`/registry/minions/${WORKER}`));
        });

      it('has example stack files that are valid, and give each node the same machine and digest', () => {
        const today = { planCluster, bootConfiguration, ...(semver.gte(version, '0.6.0') && { machineDigest }) };
        assert.ok(fixture.examples.length > 2);
        for (const { file, text, machines } of fixture.examples) {
          const { config, problems } = checkStackText(text);
          assert.ok(config, `${file}: ${JSON.stringify(problems)}`);
          assert.deepEqual({ [file]: machinesOf(today, config) }, { [file]: machines });
        }
      });

      it('has a valid versions.yaml', () => {
        assert.equal(parsePins(fixture.pins, 'versions.yaml').tools.pulumi, parse(fixture.pins).tools.pulumi);
      });
    });
});

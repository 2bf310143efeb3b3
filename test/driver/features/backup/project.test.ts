import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { projectContents } from '../../../../driver/features/backup/projectFiles';
import { followReleases } from '../../../../driver/features/backup/releases';
import { restore } from '../../../../driver/features/backup/restore';
import { forgetRollback, previewRollbacks, withRollbacks } from '../../../../driver/features/backup/rollbacks';
import { checkFolder, writeProject } from '../../../../driver/features/backup/writeProject';
import { savedAccess } from '../../../../driver/engine/access/savedAccess';
import { NODE_READY_TYPE } from '../../../../driver/engine/state/state';
import { readStackFile, setNodeSlot, setRelease, stackConfig } from '../../../../driver/stack/stackFile';
import { describeCluster, emptyProject, OLD, SAMPLE } from './sample';

const NEW = { talos: 'v1.13.0', kubernetes: 'v1.34.3' };

describe('the project of a backup', () => {
  const project = emptyProject();
  const at = (path: string) => join(project.directory, path);
  const config = () => readStackFile(project.stackFile);

  it('has the program, patch files and included folders, but no other files', async () => {
    const node =
      '    w: { role: worker, vmId: 7115, host: baldar, address: 127.0.67.25, patches: ["@talos/w.yaml"] }\n';
    describeCluster(project, `${node}  prox-ops:backup: { include: [checks] }\n`);
    const saved = ['checks/a/b.sh', 'dns.ts', 'index.ts', 'package.json', 'talos/w.yaml'];
    for (const path of [...saved, 'key.txt', 'checks/node_modules/x', 'checks/old.tar.gz.age']) {
      mkdirSync(dirname(at(path)), { recursive: true });
      writeFileSync(at(path), 'machine: { sysctls: { a: b } }\n');
    }
    const paths = projectContents(project, await config()).files.map(({ path }) => path);
    assert.deepEqual(paths.sort(), ['Pulumi.home.yaml', 'Pulumi.yaml', ...saved]);
  });

  it('is written only inside of its folder and its private folder, and can be removed again', () => {
    const { notes, undo } = writeProject(project, SAMPLE);
    assert.match(notes.join(), /^\.\.\/apps\/cilium.yaml is outside/);
    assert.equal(existsSync(at('../apps/cilium.yaml')), false);
    assert.equal(statSync(at('checks/größe.sh')).mode & 0o777, 0o700);
    const { passphrase } = savedAccess(project.directory, 'home');
    assert.ok(!passphrase.startsWith(project.directory));
    assert.equal(readFileSync(passphrase, 'utf8'), 'of the state\n');
    assert.ok(existsSync(at('index.ts')));
    undo();
    assert.deepEqual([readdirSync(project.directory), existsSync(passphrase)], [[], false]);
  });

  it('keeps a newer stack file', () => {
    writeFileSync(project.stackFile, '# newer');
    const { notes, undo } = writeProject(project, SAMPLE);
    assert.match(notes.join(), /Pulumi.home.yaml: kept/);
    undo();
    assert.equal(readFileSync(project.stackFile, 'utf8'), '# newer');
  });

  it('refuses the stack file or passphrase of another cluster, and a second state next to a bucket', async () => {
    await assert.rejects(checkFolder(project, SAMPLE, { PULUMI_CONFIG_PASSPHRASE: 'x' }), /another passphrase/);
    const shared = { ...SAMPLE, manifest: { ...SAMPLE.manifest, backend: 's3://states' } };
    await assert.rejects(checkFolder(project, shared, {}), /is in s3:\/\/states.*PULUMI_BACKEND_URL/);
    await checkFolder(project, shared, { PULUMI_BACKEND_URL: 's3://states' });
    writeFileSync(project.stackFile, 'encryptionsalt: two');
    await assert.rejects(checkFolder(project, SAMPLE, {}), /another cluster.name or encryptionsalt/);
  });

  it('writes nothing if machines of another cluster have the addresses', async () => {
    const script = '#!/bin/sh\necho "x509: certificate signed by unknown authority" >&2; exit 1\n';
    writeFileSync(at('talosctl'), script, { mode: 0o700 });
    const resources = [
      {
        urn: `urn:pulumi:home::p::prox-ops:node:TalosNode$${NODE_READY_TYPE}::w1-gate`,
        type: NODE_READY_TYPE,
        custom: true,
        inputs: { node: { address: '127.0.0.1' } },
      },
    ];
    const archive = { ...SAMPLE, state: { version: 3, deployment: { resources } } };
    const own = process.env;
    process.env = { PATH: own.PATH, PROX_OPS_TALOSCTL: at('talosctl') };
    const restoring = restore(project, archive, () => undefined).finally(() => (process.env = own));
    await assert.rejects(restoring, { exitCode: 2, message: /machines at 127\.0\.0\.1 / });
    assert.deepEqual(readdirSync(project.directory), ['talosctl']);
  });

  const follow = async (...releases: (typeof OLD)[]) => {
    const changed = releases.map((one, index) => ({
      node: `lab-work-${index + 1}`,
      release: { ...one, schematic: 's' },
    }));
    await followReleases(project.stackFile, changed);
    return (await config()).releases;
  };

  it('gets the newer releases of its nodes, but no older one', async () => {
    describeCluster(project);
    assert.deepEqual(await follow(NEW, NEW), { active: 'b', a: OLD, b: NEW });
    assert.deepEqual(await follow(OLD), { active: 'b', a: OLD, b: NEW });
  });

  it('drops a release that is too old to return to', async () => {
    describeCluster(project);
    const later = { ...NEW, kubernetes: 'v1.35.1' };
    assert.deepEqual(await follow(later), { active: 'a', a: later, b: later });
  });

  it('plans with the rollback of a CI job, and does not edit the stack file for that', async () => {
    const checkOut = async (talos: string) => {
      describeCluster(project);
      await setRelease(project.stackFile, { talos });
    };
    const planned = async () => {
      const stack = { name: 'home', workspace: { workDir: project.directory, envVars: {} } };
      const notices: string[] = [];
      await previewRollbacks(project, stack, (text) => void notices.push(text));
      const { release } = (await stackConfig(stack)).nodes['lab-work-1'] ?? {};
      return [release, runContext(stack.workspace.envVars).nodes?.['lab-work-1']?.slot, notices.length];
    };
    await checkOut('v1.13.0');
    const rollBack = () => setNodeSlot(project.stackFile, 'lab-work-1', 'a');
    await withRollbacks(project, () => undefined, rollBack, true);
    await checkOut('v1.13.0');
    assert.deepEqual(await planned(), ['a', 'a', 1]);
    assert.equal((await config()).nodes['lab-work-1']?.release, undefined);
    await checkOut('v1.13.1');
    assert.deepEqual(await planned(), [undefined, undefined, 0]);
  });

  it('keeps the rollback of a CI job for later jobs, until it is cleared or the release changes', async () => {
    const job = async (talos: string, act = async () => {}) => {
      describeCluster(project);
      await setRelease(project.stackFile, { talos });
      await withRollbacks(project, () => undefined, act, true);
      return (await config()).nodes['lab-work-1']?.release;
    };
    await job('v1.13.0', () => setNodeSlot(project.stackFile, 'lab-work-1', 'a'));
    assert.equal(await job('v1.13.0'), 'a');
    assert.equal(await job('v1.13.1'), undefined);
    await forgetRollback(project, 'lab-work-1');
    assert.equal(await job('v1.13.0'), undefined);
  });
});

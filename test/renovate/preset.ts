import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { writeFiles } from '../../driver/features/automation/ci/init/files';
import { PRESET } from '../../driver/features/automation/ci/init/renovatePreset';
import { readCiFacts } from '../../driver/features/automation/ci/init/facts';
import { moveProposedRelease } from '../../driver/features/automation/ci/proposedRelease';
import { readStackFile, setRelease } from '../../driver/stack/stackFile';
import { git } from '../support/actionsRunner';
import { AWS, ciProject } from '../support/ciProject';
import { type Found, passed, type Renovate } from './renovate';

const hoursAgo = (hours: number) => new Date(Date.now() - hours * 3_600_000).toISOString();

/** By package. Like the real registries, only GitHub has times. */
const RELEASES = {
  'siderolabs/talos': ['v1.13.9', 'v1.13.10', 'v1.14.0', 'v1.14.8', 'v1.15.1', 'v1.16.0-beta.1', 'v2.0.0'].map(
    (version) => ({ version, releaseTimestamp: hoursAgo(20) }),
  ),
  'ghcr.io/siderolabs/kubelet': ['v1.36.3', 'v1.36.4', 'v1.36.5-fat', 'v1.37.0'].map((version) => ({ version })),
  'example/app': ['1.0.0', '1.1.0'].map((version) => ({ version })),
};

const PROPOSED = [
  'Kubernetes v1.36.4: kubernetes upgrade/in-place',
  'Kubernetes v1.37.0: kubernetes upgrade/replace',
  'Talos v1.13.10: talos upgrade/in-place',
  'Talos v1.14.8: talos upgrade/replace',
  'Talos v1.15.1: talos upgrade/replace',
  'Talos v2.0.0: talos upgrade/replace needs-approval',
];

/** Runs Renovate in a project whose own configuration extends the preset. Its releases come from files. */
export async function checkPreset(renovate: Renovate): Promise<void> {
  delete process.env.PULUMI_BACKEND_URL;
  const project = ciProject(AWS, 'cluster');
  const { root, stackFile } = project;
  const server = createServer((_, response) => response.end(readFileSync(join(root, PRESET)))).listen(0, '127.0.0.1');
  try {
    await once(server, 'listening');
    // Both slots have the same Kubernetes version, and the active one comes second.
    writeFileSync(stackFile, readFileSync(stackFile, 'utf8').replace('talos: v1.13.9', 'talos: v1.13.8'));
    await setRelease(stackFile, { talos: 'v1.13.9' });
    writeFiles(await readCiFacts(project), false);
    await renovate.validate(PRESET, root);
    passed(`renovate-config-validator --strict ${PRESET}`);
    addUsersFiles(root, `http://127.0.0.1:${(server.address() as AddressInfo).port}/preset.json5`);
    const found = await renovate.dryRun('lookup', root);
    await checkUpdates(renovate, found, root);
    passed(`the preset proposes ${PROPOSED.length} releases, and changes no other update`);
    await checkEdit(renovate, found, project);
    passed("Renovate edits the active slot, and keeps its branch after the workflow's commit");
  } finally {
    server.close();
    rmSync(root, { recursive: true, force: true });
  }
}

function addUsersFiles(root: string, preset: string): void {
  const config = {
    extends: ['config:recommended', preset],
    minimumReleaseAge: '3 days',
    customDatasources: { file: { defaultRegistryUrlTemplate: 'file://releases/{{packageName}}.json' } },
    packageRules: [{ matchPackageNames: ['*'], overrideDatasource: 'custom.file' }],
  };
  const files = {
    'renovate.json': JSON.stringify(config),
    Dockerfile: 'FROM example/app:1.0.0\n',
    ...Object.fromEntries(
      Object.entries(RELEASES).map(([name, releases]) => [`releases/${name}.json`, JSON.stringify({ releases })]),
    ),
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  git(root, 'add', '--all');
}

function updatesOf(found: Found, manager: string) {
  return (found[manager] ?? []).flatMap(({ deps, ...file }) =>
    deps.flatMap(({ updates = [], ...dep }, depIndex) =>
      updates.map((update) => ({ ...file, ...dep, ...update, manager, depIndex, baseDeps: deps })),
    ),
  );
}

async function checkUpdates(renovate: Renovate, found: Found, root: string): Promise<void> {
  const { packageRules } = JSON.parse(readFileSync(join(root, PRESET), 'utf8').replace(/^\/\/.*/, ''));
  const updates = updatesOf(found, 'jsonata');
  const proposed: string[] = [];
  for (const update of updates.filter(({ pendingChecks }) => pendingChecks !== true)) {
    const { addLabels, dependencyDashboardApproval = false } = await renovate.ruled({ packageRules, ...update });
    assert.equal(dependencyDashboardApproval, update.updateType === 'major');
    proposed.push(`${update.depName} ${update.newValue}: ${addLabels.join(' ')}`);
  }
  assert.deepEqual(proposed.sort(), PROPOSED);
  assert.equal(new Set(updates.map(({ branchName }) => branchName)).size, PROPOSED.length, 'one branch each');
  // The user's own minimum age still holds this one back, as it would Kubernetes without the preset's rule.
  assert.deepEqual(
    updatesOf(found, 'dockerfile').map(({ newValue, pendingChecks }) => [newValue, pendingChecks]),
    [['1.1.0', true]],
  );
  const actions = found['github-actions']?.flatMap(({ deps }) => deps) ?? [];
  const checkouts = actions.filter(({ depName }) => depName === 'actions/checkout');
  assert.deepEqual(new Set(checkouts.map(({ skipReason }) => skipReason)), new Set(['disabled']));
}

async function checkEdit(renovate: Renovate, found: Found, { root, stackFile }: ReturnType<typeof ciProject>) {
  (await renovate.load('config/global')).GlobalConfig.set({ localDir: root });
  const { doAutoReplace } = await renovate.load('workers/repository/update/branch/auto-replace');
  const update = updatesOf(found, 'jsonata').find(({ newValue }) => newValue === 'v1.36.4');
  const before = (await readStackFile(stackFile)).releases;
  writeFileSync(stackFile, await doAutoReplace(update, readFileSync(stackFile, 'utf8'), false));
  await moveProposedRelease(stackFile, before);
  const a = { talos: 'v1.13.9', kubernetes: 'v1.36.4' };
  assert.deepEqual((await readStackFile(stackFile)).releases, { active: 'a', a, b: before.b });
  const moved = readFileSync(stackFile, 'utf8');
  assert.equal(await doAutoReplace(update, moved, true), moved);
}

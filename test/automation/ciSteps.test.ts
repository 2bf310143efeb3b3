import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { planCluster } from '../../config/plan';
import { reasonToRoll } from '../../driver/features/automation/ci/dueRollout';
import { repositoryFrom } from '../../driver/features/automation/ci/github';
import { requireSafeSettings } from '../../driver/features/automation/ci/guard';
import { moveProposedRelease } from '../../driver/features/automation/ci/proposedRelease';
import { readStackFile, setRelease } from '../../driver/stack/stackFile';
import { AWS, ciProject } from '../support/ciProject';
import { GitHub } from '../support/github';
import { production } from '../support/stack-files';

describe("the check of a repository's settings", () => {
  let github: GitHub;
  const MAIN = { type: 'branch', name: 'main' };
  const job = { ref: 'refs/heads/main', environment: 'production', trustsBranches: false };
  const check = (other = {}) => requireSafeSettings(repositoryFrom(github.environment()), { ...job, ...other });

  beforeEach(async () => {
    github = await GitHub.start();
    github.environments.set('production', [MAIN]);
  });

  afterEach(() => github.close());

  it('passes only for the default branch of a private repository, even if all branches are trusted', async () => {
    await check();
    const ref = 'refs/pull/1/merge';
    await assert.rejects(check({ ref, trustsBranches: true }), { exitCode: 2, message: /main .*'refs\/pull/ });
    github.isPrivate = false;
    await assert.rejects(check({ trustsBranches: true }), { exitCode: 2, message: /ci init --public$/ });
  });

  it('fails if another branch or a tag may use the environment, unless all branches are trusted', async () => {
    const policies: [Parameters<GitHub['environments']['set']>[1], RegExp][] = [
      ['all', /all branches/],
      ['protected', /all protected/],
      [[MAIN, { type: 'branch', name: 'renovate/*' }], /branch main, branch renovate\/\*/],
      [[{ type: 'tag', name: 'main' }], /tag main/],
    ];
    for (const [policy, message] of policies) {
      github.environments.set('production', policy);
      await assert.rejects(check(), { exitCode: 2, message });
    }
    github.environments.clear();
    await assert.rejects(check(), { exitCode: 2, message: /no such environment.*TRUST_ALL_BRANCHES/ });
    await check({ trustsBranches: true });
  });
});

describe('a release that a pull request writes into the active slot', () => {
  let project: ReturnType<typeof ciProject>;
  const text = () => readFileSync(project.stackFile, 'utf8');
  const releases = async () => (await readStackFile(project.stackFile)).releases;
  const edit = (from: string, to: string) => writeFileSync(project.stackFile, text().replace(from, to));

  beforeEach(() => {
    project = ciProject(AWS);
  });

  afterEach(() => rmSync(project.root, { recursive: true, force: true }));

  it('gives the same file as `release`, and is moved only once', async () => {
    const [before, original] = [await releases(), text()];
    await setRelease(project.stackFile, { talos: 'v1.14.8' });
    const expected = text();
    writeFileSync(project.stackFile, original);
    assert.equal(await moveProposedRelease(project.stackFile, before), undefined);
    edit('talos: v1.13.9', 'talos: v1.14.8');
    assert.equal((await moveProposedRelease(project.stackFile, before))?.slot, 'b');
    assert.equal(await moveProposedRelease(project.stackFile, before), undefined);
    assert.equal(text(), expected);
  });

  it('may be two minor releases of Kubernetes after the one that it replaces', async () => {
    edit('kubernetes: v1.36.3', 'kubernetes: v1.34.1');
    await setRelease(project.stackFile, { talos: 'v1.13.9', kubernetes: 'v1.35.2' });
    const before = await releases();
    edit('v1.35.2', 'v1.36.3');
    await moveProposedRelease(project.stackFile, before);
    const { active, a, b } = await releases();
    assert.deepEqual([active, a?.kubernetes, b?.kubernetes], ['a', 'v1.36.3', 'v1.35.2']);
  });

  it('is refused if Talos does not support it, and the file stays as it is', async () => {
    const before = await releases();
    edit('kubernetes: v1.36.3', 'kubernetes: v1.37.0');
    const edited = text();
    await assert.rejects(moveProposedRelease(project.stackFile, before), /expected Kubernetes v1\.31 to v1\.36/);
    assert.equal(text(), edited);
  });
});

describe('an unattended rollout without maintenance windows', () => {
  function reason(
    edits: object[],
    { down = '', manualChanges = [] as object[], lease = undefined as object | undefined } = {},
  ) {
    const { nodes } = planCluster(production());
    const state = { lease, nodes: nodes.map(({ name }) => ({ name, ready: name !== down })) };
    return reasonToRoll({ nodes, edits, manualChanges, state } as never);
  }

  it('is due while a node has another release or is in progress, but not because one is down', () => {
    const release = {
      node: 'k8s-work-1',
      of: 'release',
      setting: 'talos',
      found: 'v1.11.2',
      wanted: 'v1.11.3',
    } as const;
    assert.equal(reason([release]), 'k8s-work-1: Talos v1.11.2, wanted v1.11.3');
    assert.equal(reason([release], { down: 'k8s-work-1' }), undefined);
    assert.equal(reason([], { manualChanges: [{ difference: release }] }), undefined);
    const lease = { inProgress: [{ node: 'k8s-work-1', step: 'drain' }] };
    assert.equal(reason([], { lease }), 'k8s-work-1 is out of service');
  });

  it('is due for new extensions of the control planes, but not for those of the workers or for other changes', () => {
    const extensions = (node: string) => ({ node, of: 'image', setting: 'extensions', hidesValues: true });
    const others = ['hardware', 'configuration'].map((of) => ({ node: 'k8s-ctrl-1', of, found: '1', wanted: '2' }));
    const slot = { node: 'k8s-ctrl-1', of: 'release', setting: 'slot', found: 'a', wanted: 'a' } as const;
    assert.equal(reason([extensions('k8s-work-1'), ...others, slot]), undefined);
    assert.equal(reason([extensions('k8s-ctrl-1')]), 'k8s-ctrl-1: other extensions');
  });
});

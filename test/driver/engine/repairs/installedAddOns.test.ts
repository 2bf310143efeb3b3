import assert from 'node:assert/strict';
import type { StateEntry } from '../../../../driver/engine/state/deployment';
import { withInstalledAddOns } from '../../../../driver/engine/repairs/installedAddOns';
import { RELEASE_TYPE, StackState } from '../../../../driver/engine/state/state';

const MARK = 'pulumi-nodejs:dynamic/prox-ops:Mark';
const GITOPS = 'prox-ops:addons:GitOps';

function entry(type: string, name: string, more: Partial<StateEntry> = {}): StateEntry {
  return {
    urn: `urn:pulumi:lab::p::prox-ops:addons:AddOns$${type}::a-${name}`,
    type,
    custom: true,
    parent: 'add-ons',
    inputs: {},
    ...more,
  };
}

const mark = (name: string, outputs: Record<string, unknown>) => entry(MARK, `${name}-due`, { outputs });
const gitOps = entry(GITOPS, 'gitops');
const tool = entry(RELEASE_TYPE, 'gitops-tool', { parent: gitOps.urn });
const source = entry('kubernetes:argoproj.io/v1alpha1:Application', 'gitops-source', { parent: gitOps.urn });

const summary = (entries: StateEntry[]): string[] =>
  entries.map(({ urn, outputs }) =>
    [urn.split('::a-')[1], (outputs?.['status'] as string | undefined) ?? []].flat().join(' '),
  );

describe('driver: add-ons in the state', () => {
  it('records an add-on as installed in place of its resources', () => {
    const cilium = entry(RELEASE_TYPE, 'cilium');
    const after = entry(MARK, 'manifest', { dependencies: [cilium.urn] });
    const due = { status: 'due' };
    const edited = withInstalledAddOns([mark('cilium', due), cilium, after, gitOps, mark('gitops', due), tool, source]);
    assert.deepEqual(summary(edited), ['cilium-due installed', 'manifest', 'gitops', 'gitops-due installed']);
    assert.deepEqual(edited[1]?.dependencies, []);
  });

  it("keeps an installation that is incomplete or has failed, and the user's own Helm release", () => {
    const entries = [
      ...[mark('cilium', { status: 'due' }), entry(RELEASE_TYPE, 'cilium', { initErrors: ['timeout'] })],
      ...[gitOps, mark('gitops', { status: 'due' }), tool],
      ...[mark('mine', { status: 'due' }), entry(RELEASE_TYPE, 'mine', { parent: 'the stack' })],
    ];
    assert.deepEqual(summary(withInstalledAddOns(entries)), summary(entries));
  });

  const reopened = (resources: StateEntry[]): string[] =>
    summary(new StackState({ version: 3, deployment: { resources } }).resources() as StateEntry[]);

  it('makes due again what a first build of release 0.8.0 has not reached', () => {
    const charts = ['x.done', 'x.left'].map((id) => mark(`bootstrap-chart-${id}`, { isSet: true }));
    const others = [entry(RELEASE_TYPE, 'bootstrap-chart-x.done'), mark('bootstrap-chart-x.late', { isSet: false })];
    assert.deepEqual(reopened([...charts, ...others, mark('bootstrap-manifest-m', { isSet: true }), gitOps, tool]), [
      ...['bootstrap-chart-x.done-due', 'bootstrap-chart-x.left-due due', 'bootstrap-chart-x.done'],
      ...['bootstrap-chart-x.late-due', 'bootstrap-manifest-m-due'],
    ]);
  });

  it('reopens no GitOps tool that is complete, or has its record', () => {
    for (const entries of [
      [gitOps, tool, source],
      [gitOps, mark('gitops', { status: 'installed' })],
    ])
      assert.deepEqual(reopened(entries), summary(entries));
  });
});

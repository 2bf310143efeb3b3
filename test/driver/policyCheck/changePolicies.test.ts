import assert from 'node:assert/strict';
import type { OpType } from '@pulumi/pulumi/automation';
import { type ChangePolicyConfigs, checkChanges } from '../../../driver/policyCheck/check';
import type { ResourceChange } from '../../../driver/engine/pulumi/changes';

const VM = 'proxmoxve:index/vmLegacy:VmLegacy';

interface Options {
  ops?: OpType[];
  before?: object | undefined;
  after?: object | undefined;
  retained?: boolean;
}

function change(type: string, name: string, node: string | undefined, options: Options): ResourceChange {
  const { ops = ['same'], before, after, retained } = options;
  return {
    urn: `urn:pulumi:s::p::${type}::${name}`,
    type,
    name,
    ops,
    ...(node !== undefined && { node }),
    ...(before && { before: before as Record<string, unknown> }),
    ...(after && { after: after as Record<string, unknown> }),
    ...(retained !== undefined && { retained }),
  };
}

let nextId = 8000;

function vm(node: string, role: string, options: Options & { from?: string; to?: string } = {}): ResourceChange {
  const { from = 'v1.11.3', to = from } = options;
  const vmId = (nextId += 1);
  const inputs = (talos: string) => ({ vmId, tags: ['prox-ops', role], description: `Talos ${talos}, schematic abc` });
  return change(VM, `${node}-vm`, node, { before: inputs(from), after: inputs(to), ...options });
}

const replace: OpType[] = ['create-replacement', 'replace', 'delete-replaced'];
const fresh = (name: string) => vm(name, 'controlplane', { ops: ['create'], before: undefined });
const threeControlPlanes = ['c1', 'c2', 'c3'].map((name) => vm(name, 'controlplane'));
const unknown = '04da6b54-80e4-46f7-96ec-b56ff0331ba9';
const secrets = (options: Options) => change('talos:machine/secrets:Secrets', 'prox-ops-secrets', undefined, options);

function violationsOf(
  changes: ResourceChange[],
  more: { open?: string[]; oneByOne?: boolean; config?: ChangePolicyConfigs } = {},
) {
  const { open = [], oneByOne = false, config = {} } = more;
  const { findings, postponed } = checkChanges({ changes, open, oneByOne }, config);
  assert.deepEqual(postponed, []);
  return findings.map(({ policy, message, level }) => `${level} ${policy}: ${message}`);
}

/** Checks that are postponed to the update. Fails if there is a violation. */
function postponed(changes: ResourceChange[]): string[] {
  const { findings, postponed } = checkChanges({ changes, open: [], oneByOne: true }, {});
  assert.deepEqual(findings, []);
  return postponed.map(({ policy, message, level }) => `${level} ${policy}: ${message}`);
}

/** Expects exactly one violation. */
function assertOne(found: string[], expected: RegExp): void {
  assert.equal(found.length, 1, found.join('\n'));
  assert.match(found[0] ?? '', expected);
}

describe('driver/policyCheck/changePolicies', () => {
  it('find no violation in an unchanged stack', () => {
    assert.deepEqual(
      violationsOf([vm('c1', 'controlplane'), vm('w1', 'worker'), secrets({ after: {}, retained: true })]),
      [],
    );
  });

  it('one-node-at-a-time: refuses two replacements in one update, but not in a rollout', () => {
    const one = vm('w1', 'worker', { ops: replace });
    const two = [one, vm('w2', 'worker', { ops: replace })];
    assert.deepEqual(violationsOf([one, vm('w2', 'worker')]), []);
    assertOne(violationsOf(two), /^mandatory one-node-at-a-time: w1 and w2 .* all 2\..*: npx prox-ops roll$/);
    assert.deepEqual(violationsOf(two, { oneByOne: true }), []);
  });

  it('one-node-at-a-time: counts deleted nodes, but not templates and new nodes', () => {
    const gone = vm('w2', 'worker', { ops: ['delete'], after: undefined });
    assertOne(violationsOf([vm('w1', 'worker', { ops: replace }), gone]), /one-node-at-a-time: w1 and w2 /);
    const template = change(VM, 'template-a', undefined, { ops: replace, before: { vmId: 1 }, after: { vmId: 1 } });
    assert.deepEqual(violationsOf([gone, template, vm('w3', 'worker', { ops: ['create'], before: undefined })]), []);
  });

  it('no-control-plane-while-one-pends: names both control planes and the next command', () => {
    const changes = [vm('c1', 'controlplane', { ops: ['create'] }), vm('c2', 'controlplane', { ops: replace })];
    assertOne(violationsOf(changes, { open: ['c1'] }), /one-pends: c2: .* c1 is half replaced.* roll --nodes c1$/);
    assert.deepEqual(violationsOf(changes), []);
    assert.deepEqual(violationsOf(changes, { open: ['c1'], oneByOne: true }), []);
    assert.deepEqual(violationsOf(changes, { open: ['c2'] }), []);
    assert.deepEqual(violationsOf(changes, { open: ['w1'] }), []);
  });

  it('cluster-identity-kept: refuses to replace or delete the secrets and the state bucket', () => {
    const photos = change('aws:s3/bucket:Bucket', 'state', undefined, { ops: ['delete'] });
    assert.deepEqual(violationsOf([photos]), []);
    const bucket = { ...photos, urn: photos.urn.replace('aws:', () => 'prox-ops:backend:StateBackend$aws:') };
    for (const [one, expected] of [
      [secrets({ ops: replace, after: {}, retained: true }), /cluster-identity-kept: prox-ops-secrets: .* replaced/],
      [secrets({ ops: ['delete'] }), /Talos secrets .* deleted/],
      [secrets({ after: {}, retained: false }), /Talos secrets.* retainOnDelete/],
      [bucket, /state: .* state bucket .* deleted/],
    ] as const)
      assertOne(violationsOf([one]), expected);
  });

  it('vm-id-not-reused: refuses the old id of a node that is deleted or gets another id', () => {
    const gone = change(VM, 'w1-vm', 'w1', { ops: ['delete'], before: { vmId: 42 } });
    const created = change(VM, 'w2-vm', 'w2', { ops: ['create'], after: { vmId: 42 } });
    assertOne(violationsOf([gone, created]), /vm-id-not-reused: w2: .* w1, .* id 42 /);
    const swapped = change(VM, 'w3-vm', 'w3', { before: { vmId: 43 }, after: { vmId: 44 } });
    const successor = change(VM, 'w4-vm', 'w4', { ops: ['create'], after: { vmId: 43 } });
    assertOne(violationsOf([gone, swapped, successor]), /vm-id-not-reused: w4: .* w3, .* id 43 /);
    assert.deepEqual(violationsOf([gone, change(VM, 'w2-vm', 'w2', { ops: ['create'], after: { vmId: 45 } })]), []);
  });

  it('vm-id-not-reused: lets only a template have the id of a deleted template', () => {
    const template = { vmId: 42, template: true };
    const gone = change(VM, 'template-a-thor', undefined, { ops: ['delete'], before: template });
    const renamed = change(VM, 'template-a-tyr', undefined, { ops: ['create'], after: template });
    assert.deepEqual(violationsOf([gone, renamed]), []);
    const node = change(VM, 'w2-vm', 'w2', { ops: ['create'], after: { vmId: 42 } });
    assertOne(violationsOf([gone, node]), /vm-id-not-reused: w2: .* id 42 /);
  });

  it('no-downgrade: refuses an older Talos or Kubernetes without a valid exception', () => {
    const down = vm('w1', 'worker', { ops: replace, from: 'v1.12.4', to: 'v1.11.3' });
    const exceptions = (until: string) => ({
      'no-downgrade': { exceptions: [{ subject: 'w1', reason: 'rollback of a release', by: 'Ada', until }] },
    });
    assertOne(violationsOf([down]), /no-downgrade: w1: Talos .* v1\.12\.4 to v1\.11\.3, .*no exception/);
    assertOne(violationsOf([down], { config: exceptions('2026-01-01') }), /Ada .*expired on 2026-01-01/);
    assert.deepEqual(violationsOf([down], { config: exceptions('2999-01-01') }), []);
    assert.deepEqual(violationsOf([vm('w1', 'worker', { ops: replace, from: 'v1.9.9', to: 'v1.10.0' })]), []);
    const gate = (before: string, after: string) =>
      change('pulumi-nodejs:dynamic/prox-ops:NodeReady', 'w1-gate', 'w1', {
        before: { release: { kubernetes: before } },
        after: { release: { kubernetes: after } },
      });
    assertOne(violationsOf([gate('v1.34.1', 'v1.33.9')]), /no-downgrade: w1: Kubernetes .* v1\.34\.1 to v1\.33\.9/);
    assert.deepEqual(violationsOf([gate('v1.34.1', 'v1.34.1')]), []);
  });

  it('no-control-plane-while-one-pends: waits for a new control plane, but not in a first build', () => {
    const changes = [fresh('c4'), vm('c2', 'controlplane', { ops: replace })];
    assertOne(violationsOf(changes), /one-pends: c2: .* c4 has not joined.*: npx prox-ops roll$/);
    assert.deepEqual(violationsOf([fresh('c4'), vm('w1', 'worker', { ops: replace })]), []);
    assert.deepEqual(violationsOf([fresh('c1'), fresh('c2'), fresh('c3')]), []);
  });

  it('no-downgrade: uses the release of NodeReady if the description is unknown, or postpones the check', () => {
    const withoutRelease = {
      ...vm('w1', 'worker', { ops: replace, from: 'v1.12.4' }),
      after: { description: unknown },
    };
    const gate = (release: unknown) =>
      change('pulumi-nodejs:dynamic/prox-ops:NodeReady', 'w1-gate', 'w1', { ops: ['create'], after: { release } });
    assertOne(
      violationsOf([withoutRelease, gate({ talos: 'v1.11.3', schematic: unknown })]),
      /no-downgrade: w1: Talos .* v1\.12\.4 to v1\.11\.3/,
    );
    assert.deepEqual(violationsOf([withoutRelease, gate({ talos: 'v1.12.5', schematic: unknown })]), []);
    const note = 'advisory no-downgrade: w1: the Talos release is not known yet';
    assert.deepEqual(postponed([withoutRelease, gate(unknown)]), [note]);
    assert.deepEqual(postponed([withoutRelease]), [note]);
  });

  it('vm-id-not-reused: postpones the check of an unknown id', () => {
    assert.deepEqual(postponed([change(VM, 'w1-vm', 'w1', { ops: ['create'], after: { vmId: unknown } })]), [
      'advisory vm-id-not-reused: w1: the VM id is not known yet',
    ]);
  });

  it('control-planes-by-one: refuses to add or remove two at a time, except in a first build or a teardown', () => {
    assertOne(violationsOf([...threeControlPlanes, fresh('c4'), fresh('c5')]), /control-planes-by-one: .* 3 to 5/);
    assert.deepEqual(violationsOf([...threeControlPlanes, fresh('c4')]), []);
    assert.deepEqual(violationsOf([fresh('c1'), fresh('c2'), fresh('c3')]), []);
    const gone = (name: string) => vm(name, 'controlplane', { ops: ['delete'], after: undefined });
    assert.ok(
      violationsOf([vm('c1', 'controlplane'), gone('c2'), gone('c3')]).some((text) => /from 3 to 1/.test(text)),
    );
    assert.ok(!violationsOf([gone('c1'), gone('c2')]).some((text) => text.includes('control-planes-by-one')));
  });

  it('control-planes-by-one: counts a worker that becomes a control plane', () => {
    const promoted = (name: string) => {
      const was = vm(name, 'worker', { ops: ['update'] });
      return { ...was, after: { ...was.after, tags: ['prox-ops', 'controlplane'] } };
    };
    assert.deepEqual(violationsOf([...threeControlPlanes, promoted('w1')]), []);
    assertOne(violationsOf([...threeControlPlanes, promoted('w1'), promoted('w2')]), /from 3 to 5/);
  });

  it('use the enforcement levels of the policy configuration, for one policy or all', () => {
    const two = [vm('w1', 'worker', { ops: replace }), vm('w2', 'worker', { ops: replace })];
    assertOne(violationsOf(two, { config: { 'one-node-at-a-time': { enforcementLevel: 'advisory' } } }), /^advisory/);
    assertOne(violationsOf(two, { config: { all: { enforcementLevel: 'advisory' } } }), /^advisory/);
    assert.deepEqual(violationsOf(two, { config: { 'one-node-at-a-time': { enforcementLevel: 'disabled' } } }), []);
  });
});

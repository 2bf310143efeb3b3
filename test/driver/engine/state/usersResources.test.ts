import assert from 'node:assert/strict';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { UNKNOWN } from '@prox-ops/operations/lifecycle/diff';
import { rollPrompt } from '../../../../driver/cli/commands/roll';
import { ChangeSet } from '../../../../driver/engine/pulumi/changes';
import { VM_TYPE, StackState } from '../../../../driver/engine/state/state';
import {
  dividedListener,
  mayLoseData,
  refuseUnconfirmedDestroy,
  refuseUnconfirmedUpdate,
} from '../../../../driver/engine/state/usersResources';
import { FindingCollector } from '../../../../driver/engine/policyPacks/policyFindings';
import { EMPTY_PLAN, planFrom, policyRefusal } from '../../../../driver/plan/rollPlan';
import { linesOf, textReport } from '../../../../driver/policyCheck/text';
import type { Blocked } from '../../../../driver/run/exit';
import { vmEffects } from '../../../../driver/plan/vmEffects';
import { planMarkdown } from '../../../../driver/show/planMarkdown';
import { planText } from '../../../../driver/show/planView';
import { usersLossesJson } from '../../../../driver/show/usersResources';
import { entry, OURS, stepOf } from '../../../support/usersResources';

const bucket = entry(undefined, 'aws:s3/bucket:Bucket', 'photo_backups');
const nas = entry(OURS.node, VM_TYPE, 'nas-vm', { inputs: { vmId: 500, name: 'nas' } });
const record = entry(OURS.vm, 'dns:index:Record', 'record');
const REPORT = { blockers: [], warnings: [], replicas: {}, storage: {}, expected: {} };

function planOf(...events: EngineEvent[]) {
  const changes = new ChangeSet();
  for (const event of events) changes.add(event);
  return { ...EMPTY_PLAN, ...planFrom(changes) };
}

describe("a plan with resources of the user's own program", () => {
  const plan = () =>
    planOf(stepOf('delete', bucket), stepOf('replace', nas), stepOf('replace', record, { mac: UNKNOWN }));

  it('does not take a VM below a node for that node', () => {
    const update = stepOf('update', nas);
    update.resourcePreEvent!.metadata.diffs = ['memory'];
    assert.deepEqual([plan().nodes, plan().prepare, vmEffects(planOf(update).remaining)], [[], [], []]);
  });

  it('counts a replacement as a loss of data, unless the type is known to hold none', () => {
    const loses = (type: string, action: 'delete' | 'replace' = 'replace') =>
      mayLoseData({ urn: entry(undefined, type, 'photos').urn, action });
    const inKubernetes = [
      'core/v1:PersistentVolumeClaim',
      'core/v1:Namespace',
      'helm.sh/v3:Release',
      'example.com/v1:Job',
    ];
    for (const type of [
      bucket.type,
      VM_TYPE,
      'pulumi-nodejs:dynamic:Resource',
      ...inKubernetes.map((kind) => `kubernetes:${kind}`),
    ])
      assert.equal(loses(type), true, type);
    for (const kind of [
      'core/v1:ConfigMap',
      'core/v1:Secret',
      'batch/v1:Job',
      'rbac.authorization.k8s.io/v1:RoleBinding',
    ])
      assert.equal(loses(`kubernetes:${kind}`), false, kind);
    assert.equal(loses('kubernetes:core/v1:ConfigMap', 'delete'), true);
  });

  it('names those that are only updated, too', () => {
    assert.match(planText(planOf(stepOf('update', nas))), /changes your own nas-vm \(VM\)\./);
  });

  it('blames a violated policy on the resource, and gives a script its finding', () => {
    const [changes, collector] = [new ChangeSet(), new FindingCollector()];
    changes.add(stepOf('update', bucket));
    const violation = { resourceUrn: bucket.urn, policyName: 'tagged', message: 'Why\nIt has no tag.' };
    collector.add({ policyEvent: { ...violation, enforcementLevel: 'mandatory' } } as EngineEvent);
    const findings = collector.findings(changes);
    const report = { stack: 'home', resources: 1, changes: [], findings, postponed: [] };
    const text = textReport(report, linesOf('Pulumi.home.yaml', ''));
    assert.match(text, /^your own resources {2}\(your program\)[^]*photo_backups \(Bucket\): It has no tag/);
    assert.deepEqual(
      (policyRefusal('home', findings) as Blocked).findings.map(({ code, object }) => [code, object]),
      [['policy-violation', 'tagged']],
    );
  });

  it('names each one that is deleted or replaced, in every format', () => {
    const text = planText(plan());
    assert.match(text, /photo_backups \(Bucket\) will be deleted/);
    assert.match(text, /nas-vm \(VM\) will be replaced/);
    assert.match(text, /record \(Record\) may be replaced/);
    assert.match(planMarkdown('home', plan(), REPORT), /photo\\_backups .*will be deleted/);
    assert.deepEqual(
      usersLossesJson(plan()).map(({ action, name, type }) => `${action} ${name} ${type}`),
      [`delete photo_backups ${bucket.type}`, `replace nas-vm ${VM_TYPE}`, `replace record ${record.type}`],
    );
    assert.match(rollPrompt(plan()), /delete 1 of your own resources, and replace 2 of/);
  });

  it('names none that only leaves the state', () => {
    const forgotten = [
      { ...bucket, retainOnDelete: true },
      entry(OURS.cluster, 'pulumi:providers:aws', 'aws'),
      entry(undefined, 'my:index:Component', 'group', { custom: false }),
    ];
    assert.deepEqual(usersLossesJson(planOf(...forgotten.map((one) => stepOf('delete', one)))), []);
  });
});

describe("an update of a stack with resources of the user's own program", () => {
  const stateWith = (...users: object[]) =>
    new StackState({ version: 3, deployment: { resources: [...Object.values(OURS), ...users] as never } });
  const previewing =
    (...events: EngineEvent[]) =>
    async (onEvent: (event: EngineEvent) => void) =>
      events.forEach(onEvent);

  it('is refused if it would lose one that the confirmed plan has not named', async () => {
    const state = stateWith(bucket, nas);
    await assert.rejects(refuseUnconfirmedUpdate(state, {}, previewing(stepOf('replace', nas))), {
      exitCode: 2,
      message: /would replace nas-vm \(VM\)/,
    });
    const confirmedLosses = [{ urn: nas.urn, action: 'replace' as const }];
    const check = (...events: EngineEvent[]) =>
      refuseUnconfirmedUpdate(state, { confirmedLosses }, previewing(...events));
    await check(stepOf('replace', nas), stepOf('update', bucket));
    await assert.rejects(
      check(stepOf('delete', nas), stepOf('delete', bucket)),
      /delete nas-vm .* delete photo_backups/,
    );
    assert.throws(
      () => refuseUnconfirmedDestroy(state, { targets: [nas.urn], confirmedLosses }),
      /would delete nas-vm/,
    );
    refuseUnconfirmedDestroy(state, { targets: [OURS.vm.urn] });
  });

  it('needs no further preview if it cannot reach one', async () => {
    const never = () => assert.fail('expected no preview');
    await refuseUnconfirmedUpdate(stateWith(), {}, never);
    await refuseUnconfirmedUpdate(stateWith(nas), { targets: [OURS.vm.urn] }, never);
    await assert.rejects(
      refuseUnconfirmedUpdate(stateWith(nas), { targets: ['**'] }, previewing(stepOf('delete', nas))),
      /nas-vm/,
    );
  });

  it('keeps their steps from the listener that follows the nodes', () => {
    const [ours, users]: EngineEvent[][] = [[], []];
    const events = [stepOf('delete', OURS.vm), { sequence: 1, timestamp: 0 }, stepOf('delete', nas)];
    events.forEach(dividedListener({ onEvent: (one) => ours!.push(one), onUsersEvent: (one) => users!.push(one) }));
    assert.deepEqual([ours, users], [events.slice(0, 2), events.slice(2)]);
  });
});

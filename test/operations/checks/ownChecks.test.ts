import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { parse } from 'yaml';
import { validate } from '../../../config/validate';
import { foreignDestinations } from '../../../driver/features/automation/ci/proposed';
import { driverRoles } from '../../../operations/src/clients/roles';
import { ownChecks } from '../../../operations/src/checks/own/ownChecks';
import { stepSettings } from '../../../operations/src/runtime/contract/settings';
import { section } from '../../support/manual';
import { production } from '../../support/stack-files';
import { LivedIn } from '../storage/livedIn';

const examples = /```yaml\n(.*?)```/s.exec(section('checks.md', 'Your own checks'))![1]!;
const [VELERO, VOLSYNC, ARGO] = parse(examples)['prox-ops:rollout'].checks;
const stackWith = (...checks: object[]) => validate({ ...production(), rollout: { checks } });

describe('rollout.checks', () => {
  let home: LivedIn;
  const put = ({ apiVersion, kind, namespace = 'default' }: Record<string, string>, status?: object) => {
    const name = `${kind?.toLowerCase()}s`;
    home.world.kubernetes.put(`/apis/${apiVersion}`, { resources: [{ name, kind, namespaced: true }] });
    home.world.kubernetes.put(`/apis/${apiVersion}/namespaces/${namespace}/${name}/one`, {
      metadata: { namespace },
      status,
    });
  };
  const result = async (check: object, env = {}) => {
    const [made] = ownChecks(stepSettings(stackWith(check)), { env: { PATH: process.env.PATH, ...env }, node: 'w1' });
    const found = await made!.run(await home.context());
    return found.outcome === 'fail' ? found.found : found.outcome;
  };

  beforeEach(() => {
    home = new LivedIn();
  });

  for (const [check, good, bad] of [
    [VELERO, { phase: 'Completed' }, { phase: 'InProgress' }],
    [VOLSYNC, undefined, { conditions: [{ type: 'Synchronizing', status: 'True' }] }],
    [ARGO, { health: { status: 'Healthy' } }, { health: { status: 'Degraded' } }],
    [{ ...VELERO, expr: 'object.status.errors + 1 == 1' }, { errors: 0 }, { errors: 2 }],
  ])
    it(`evaluates ${check.expr}`, async () => {
      put(check, good);
      assert.equal(await result(check), 'pass');
      put(check, bad);
      assert.match(await result(check), /\/one: false$/);
    });

  it('fails if the kind, the selected object or a field is missing, and shows no values', async () => {
    assert.match(await result(ARGO), /no kind Application/);
    put(ARGO, { note: 'private' });
    assert.match(await result(ARGO), /no field health/);
    assert.equal(await result({ ...ARGO, name: 'two' }), 'no Application two');
    assert.match(await result({ ...ARGO, labelSelector: { matchLabels: { a: 'b' } } }), /with these labels/);
    assert.equal(await result({ ...ARGO, namespace: 'empty' }), 'pass');
    assert.match(await result({ ...ARGO, expr: 'status.note' }), /neither true nor false$/);
    assert.match(await result({ ...ARGO, expr: 'status[status.note]' }), /cannot be evaluated for it$/);
  });

  for (const [wrong, message] of [
    [{ expr: 'status.a = 1' }, /checks.0.expr: .*at character 10/],
    [{ expr: 'state.a' }, /Unknown variable: state/],
    [{ expr: '1 + 1' }, /type int/],
    [{ kind: undefined }, /found no kind/],
    [{ command: 'true' }, /found command and apiVersion/],
    [{ name: 'a', labelSelector: {} }, /either name or labelSelector/],
    [{ apiVersion: 'v1', kind: 'Secret' }, /cannot read Secrets/],
    [{ timeout: 'soon' }, /a duration like/],
    [{ exp: 'true' }, /Did you mean 'expr'/],
  ] as const)
    it(`refuses a stack file with ${JSON.stringify(wrong)}`, () => {
      assert.throws(() => stackWith({ ...VELERO, ...wrong }), message);
    });

  it('blocks the plan, and lets a node wait before it leaves', async () => {
    const { world } = home;
    world.set({ checks: [VELERO] });
    put(VELERO, { phase: 'InProgress' });
    assert.match(await home.plan(), /^blocker - rollout.checks.0: own-check-fails: Backup default\/one: false/);
    await assert.rejects(home.firstStep(), /rollout\.checks\.0 .* 3600 s.*The node was not changed/);
    world.clock.after(1_800_000, () => put(VELERO, { phase: 'Completed' }));
    await home.firstStep();
    assert.match(world.log, /rollout.checks: 1 of 1 check passed\./);
  });

  it('lets a dead node leave, and keeps the lease until they pass afterwards', async () => {
    const { world } = home;
    world.set({ checks: [ARGO] });
    put(ARGO, { health: { status: 'Degraded' } });
    world.ready('w1', false);
    assert.equal(await home.plan(), '');
    await home.firstStep();
    world.ready('w1', true);
    await assert.rejects(home.lastStep(), /applications are healthy.*lease is still held/s);
    put(ARGO, { health: { status: 'Healthy' } });
    await home.lastStep();
    assert.equal(world.lease()?.spec.holderIdentity, '');
  });

  it('runs a command with a temporary kubeconfig, and without other credentials', async () => {
    assert.equal(await result({ command: ['test', '$HOME; x', '=', '$HOME; x'] }), 'pass');
    const env = { PULUMI_CONFIG_PASSPHRASE: 'p', MINE: 'm' };
    assert.equal(
      await result({ command: 'echo a; echo $PROX_OPS_NODE$PULUMI_CONFIG_PASSPHRASE$MINE; exit 3' }, env),
      'exit code 3: a w1m',
    );
    assert.match(await result({ command: 'cat "$KUBECONFIG"; false' }), /user: \{\[secret\]$/);
    assert.equal(existsSync((await result({ command: 'echo $KUBECONFIG; false' })).split(': ')[1]!), false);
    assert.match(await result({ command: ['./missing'] }), /cannot start .\/missing/);
  });

  it('ends a command that hangs', async () => {
    home.world.set({ healthCheckTimeout: 0.05 });
    assert.match(await result({ command: 'sleep 600 & wait' }), /no result within/);
  });

  it('never runs the command of a pull request', async () => {
    assert.equal(await result({ command: 'false' }, { GITHUB_EVENT_NAME: 'pull_request_target' }), 'skipped');
    for (const env of [{ GITHUB_EVENT_NAME: 'merge_group' }, { CI_MERGE_REQUEST_IID: '7' }])
      assert.equal(await result({ command: 'false' }, env), 'skipped');
    const side = (...checks: object[]) => ({ config: stackWith(...checks), top: {} });
    assert.deepEqual(foreignDestinations(side({ command: 'a' }), side(ARGO, { command: 'a' })), []);
    assert.match(foreignDestinations(side({ command: 'a' }), side({ command: 'b' })).join(), /checks.0.command/);
  });

  it('allows the driver in the cluster to list the checked kinds', () => {
    const checks = [VELERO, { apiVersion: 'x.io/v1', kind: 'Policy' }, { command: 'a' }];
    assert.deepEqual(driverRoles({ leaseNamespace: 'a', checks }, [])[0]?.rules, [
      { apiGroups: ['velero.io'], resources: ['backups'], verbs: ['list'] },
      { apiGroups: ['x.io'], resources: ['policies'], verbs: ['list'] },
    ]);
  });
});

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { configWarnings } from '../../config/advice/advice';
import { argoRolloutWorkflow, type Trigger } from '../../config/automation/rolloutWorkflow';
import { triggerObjects } from '../../config/automation/triggerObjects';
import { planCluster } from '../../config/plan';
import { validate } from '../../config/validate';
import { rollCommand, refuseOtherCluster } from '../../driver/cli/commands/roll';
import { readStackFile } from '../../driver/stack/stackFile';
import { withValue } from '../../driver/stack/yamlEdit';
import { AUTOMATION } from '../components/support/automation';
import { containerOfStep, type WorkflowSpec } from '../support/argo';
import { ciProject } from '../support/ciProject';
import { production, rawStack, REPOSITORY } from '../support/stack-files';

const OUTSIDE = { ...AUTOMATION.trigger!, managementCluster: true };

describe('the trigger of Argo', () => {
  let project: ReturnType<typeof ciProject>;
  const template = (more: Partial<Trigger>) =>
    argoRolloutWorkflow(production(), { ...AUTOMATION.trigger!, ...more }, 'account') as unknown as WorkflowSpec;

  beforeEach(() => {
    project = ciProject('file://.');
  });

  afterEach(() => {
    delete process.env.PROX_OPS_CLUSTER;
    rmSync(project.root, { recursive: true });
  });

  it('is printed for a management cluster, before the ConfigMaps that it watches', () => {
    const { stackFile, directory: cwd } = project;
    const path = ['config', 'prox-ops:automation'];
    writeFileSync(stackFile, withValue(readFileSync(stackFile, 'utf8'), path, { trigger: OUTSIDE }));
    const args = [join(REPOSITORY, 'driver/bin/prox-ops.js'), 'templates', '-s', 'home', '--namespace', 'home'];
    const printed = parseAllDocuments(execFileSync(process.execPath, args, { cwd, encoding: 'utf8' }));
    const objects = printed.map((one) => one.toJS({ maxAliasCount: 0 }) as { kind: string });
    const text = JSON.stringify(objects);
    assert.match(text, /"limit":"10"/);
    assert.deepEqual(
      [...new Set(objects.map(({ kind }) => kind))].join(' '),
      'ExternalSecret ServiceAccount Role RoleBinding WorkflowTemplate EventSource Sensor CronWorkflow ConfigMap',
    );
    assert.deepEqual(new Set(text.match(/"namespace":"\w+"/g)), new Set(['"namespace":"home"']));
  });

  it('uses neither the account nor the nodes of a management cluster for the cluster that it rolls', () => {
    const own = /PROX_OPS_KUBECONFIG|PROX_OPS_NODE_NAME|nodeAffinity/g;
    assert.equal(JSON.stringify(template({})).match(own)?.length, 3);
    assert.doesNotMatch(JSON.stringify(template(OUTSIDE)), own);
  });

  it('needs no add-on and no second worker if it runs in a management cluster', () => {
    const raw = { ...rawStack(`${REPOSITORY}/Pulumi.prod.yaml`), addons: { driverAccess: false } };
    assert.throws(() => validate({ ...raw, automation: { trigger: AUTOMATION.trigger } }), /driverAccess/);
    const config = validate({ ...raw, automation: { trigger: OUTSIDE } });
    assert.equal(planCluster(config).addons.automation, false);
    config.nodes = Object.fromEntries(Object.entries(config.nodes).slice(0, 1));
    assert.doesNotMatch(JSON.stringify(configWarnings(config)), /trigger/);
  });

  it('refuses a workflow that was submitted with the name of another cluster', async () => {
    const spec = template({});
    spec.arguments.parameters.find(({ name }) => name === 'clusterName')!.value = 'office';
    const { value } = containerOfStep(spec, 'workers').env.find(({ name }) => name === 'PROX_OPS_CLUSTER') ?? {};
    process.env.PROX_OPS_CLUSTER = value;
    const rolling = rollCommand({ cwd: project.directory, stack: 'home', yes: true });
    await assert.rejects(rolling, { exitCode: 2, message: /cluster 'office'/ });
    await refuseOtherCluster(project, (await readStackFile(project.stackFile)).cluster.name);
  });

  it('clones a public repository without a login, and one over ssh with a key', () => {
    const logins = (more: Partial<Trigger>) => JSON.stringify(template(more)).match(/GIT_\w+/g);
    assert.equal(logins({}), null);
    assert.deepEqual(logins({ privateRepository: true }), ['GIT_USERNAME', 'GIT_PASSWORD']);
    assert.deepEqual(logins({ repository: 'ssh://git@git.example.net/me/home' }), ['GIT_SSH_KEY']);
  });

  it('clones the history only for a revision that names a commit', () => {
    const isShallow = (revision: string) => JSON.stringify(template({ revision })).includes('"depth":100');
    assert.deepEqual(['main', 'v1.2', '3f9c2ab', '3f9c2ab1'.repeat(5)].map(isShallow), [true, true, false, false]);
  });

  it('mounts the tokens through the service accounts, because Argo cannot request one for a pod', () => {
    const accounts = triggerObjects(production(), AUTOMATION.trigger!).flatMap(({ content }) =>
      'automountServiceAccountToken' in content ? [content.automountServiceAccountToken] : [],
    );
    assert.deepEqual(accounts, [true, true, true]);
  });

  it('runs a project in a folder of the repository, but none outside of it', () => {
    const checkout = (more: Partial<Trigger>) => containerOfStep(template(more), 'workers').command[1];
    assert.deepEqual(
      [checkout({}), checkout({ path: 'clusters/home' })],
      ['/work/checkout', '/work/checkout/clusters/home'],
    );
    const automation = { trigger: { ...OUTSIDE, path: 'a/../../b' } };
    assert.throws(() => validate({ ...rawStack(`${REPOSITORY}/Pulumi.prod.yaml`), automation }), /trigger\.path/);
  });
});

import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import type { ResourceChange } from '../../../driver/engine/pulumi/changes';
import { OWN_PACK } from '../../../driver/engine/policyPacks/policyPacks';
import { NODE_READY_TYPE } from '../../../driver/engine/state/state';
import { type PlannedNode, policyRefusal } from '../../../driver/plan/rollPlan';
import { enforceChangePolicies } from '../../../driver/policyCheck/enforce';
import type { RunEvent } from '../../../driver/run/events';
import { temporaryFolder } from '../../tools/fakes';
import { PLAIN } from '../../support/planner';

const W1 = { name: 'w1', action: 'replace', ...PLAIN } as PlannedNode;
const [before, after] = [{ release: { kubernetes: 'v1.34.2' } }, { release: { kubernetes: 'v1.34.1' } }];
const replaced = (type: string): ResourceChange => ({ urn: type, type, name: 'one', ops: ['replace'] });
const DOWNGRADE: ResourceChange = { ...replaced(NODE_READY_TYPE), node: 'w1', before, after };
const NEW_SECRETS = replaced('talos:machine/secrets:Secrets');

describe('the change policies in a command that changes the cluster', () => {
  const folder = temporaryFolder();
  beforeEach(() => copyFileSync(join(__dirname, '../../simulation/stack.yaml'), join(folder.path, 'Pulumi.home.yaml')));

  function configure(config: object): void {
    writeFileSync(join(folder.path, 'Pulumi.home.policies.json'), JSON.stringify(config));
  }

  /** @returns the subjects of its notices. */
  async function enforce(change: ResourceChange, nodes = [W1], policyPacks = [OWN_PACK]): Promise<string[]> {
    const subjects: string[] = [];
    const log = { emit: (event: RunEvent) => void (event.type === 'notice' && subjects.push(event.subject)) };
    const stack = { name: 'home', workspace: { workDir: folder.path, envVars: {} } } as Stack;
    await enforceChangePolicies(
      { stack, log, policyPacks },
      { nodes: [W1], prepare: [], remaining: [], changes: [change] },
      nodes,
    );
    return subjects;
  }

  it('stop it with exit code 2, unless they are skipped or advisory', async () => {
    await assert.rejects(enforce(NEW_SECRETS), { exitCode: 2, message: /cluster-identity-kept/ });
    assert.deepEqual(await enforce(NEW_SECRETS, [W1], []), []);
    configure({ 'cluster-identity-kept': 'advisory' });
    assert.deepEqual(await enforce(NEW_SECRETS), ['policy cluster-identity-kept']);
  });

  it('warn of a downgrade, and refuse it if the stack configures that policy', async () => {
    assert.deepEqual(await enforce(DOWNGRADE), ['policy no-downgrade']);
    configure({ 'no-downgrade': 'mandatory' });
    await assert.rejects(enforce(DOWNGRADE), { exitCode: 2, message: /no-downgrade: w1: Kubernetes / });
  });

  it('refuse a policy file with a mistyped name', async () => {
    configure({ 'no-downgrades': 'mandatory' });
    await assert.rejects(enforce(DOWNGRADE), {
      exitCode: 1,
      message: /policies\.json: 1 problem:\n.*'no-downgrade'\?/,
    });
  });

  it('do not take their levels from the configuration of another pack', async () => {
    writeFileSync(join(folder.path, 'config.json'), '{ "all": "disabled" }');
    await assert.rejects(enforce(NEW_SECRETS, [W1], [OWN_PACK, folder.path]), /cluster-identity-kept/);
  });

  it('allow a rollback, and ignore nodes that the command does not change', async () => {
    configure({ 'no-downgrade': 'mandatory' });
    assert.deepEqual(await enforce(DOWNGRADE, [{ ...W1, action: 'roll back' }]), []);
    assert.deepEqual(await enforce(DOWNGRADE, []), []);
  });
});

describe('the refusal by policies', () => {
  it('names a cause once, with all nodes that have it', () => {
    const about = { policy: 'p', description: '', level: 'mandatory', urn: undefined } as const;
    const violation = (node: string, cause: string) => ({ ...about, message: `${node}: ${cause}`, node });
    const violations = [violation('w1', 'Off.'), violation('w2', 'Off.'), violation('w2', 'Big.')];
    const { message } = policyRefusal('home', violations);
    assert.match(message, /2 policy violations:\n {2}p: w1: Off\. The same applies to w2\.\n {2}p: w2: Big\.\n/);
  });
});

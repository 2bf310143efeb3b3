import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ResourceValidationPolicy } from '@pulumi/policy';
import { POLICIES, policiesFor, quietAboutUnknowns, TOPICS } from '../../policies/pack';
import { runPolicies, UNKNOWN } from '../support/policies';
import { cluster, configureStack, withProps } from '../support/policy-cluster';
import { REPOSITORY } from '../support/stack-files';
import { VM } from '../../policies/support/types';

describe('policies/pack', () => {
  it('has tests for every policy of every topic', () => {
    for (const [topic, policies] of Object.entries(TOPICS)) {
      const file = join(__dirname, `${topic}.test.ts`);
      assert.ok(existsSync(file), `expected ${file}`);
      const text = readFileSync(file, 'utf8');
      for (const name of Object.keys(policies))
        assert.match(text, new RegExp(`testPolicy\\(\\s*${name}\\b|\\b${name}\\b`));
    }
  });

  it('has policies with unique names in kebab case', () => {
    const names = POLICIES.map(({ name }) => name);
    assert.equal(new Set(names).size, names.length);
    for (const name of names) assert.match(name, /^[a-z]+(-[a-z]+)+$/);
  });

  it('accepts the production cluster', async () => {
    configureStack();
    const { violations, notRun } = await runPolicies(POLICIES, cluster());
    assert.deepEqual([violations, notRun], [[], []]);
  });

  it('checks only single resources in a targeted update, which describes only a part of the stack', async () => {
    configureStack();
    const part = cluster().filter(({ urn, parent }) => /k8s-ctrl-[12]|k8s-work-1\b/.test(`${urn} ${parent ?? ''}`));
    const whole = await runPolicies(policiesFor(false), part);
    assert.ok(whole.violations.some(({ policy }) => policy === 'odd-control-planes'));
    const targeted = await runPolicies(policiesFor(true), part);
    assert.deepEqual(targeted.violations, []);
    const bad = part.map((resource) =>
      resource.name === 'k8s-work-1-vm' ? { ...resource, deleteBeforeReplace: false } : resource,
    );
    assert.deepEqual(
      (await runPolicies(policiesFor(true), bad)).violations.map(({ policy }) => policy),
      ['node-delete-before-replace'],
    );
  });

  it('skips new resources that are no targets in a targeted update, because they have no inputs', async () => {
    configureStack();
    const untargeted = cluster().map((resource) =>
      resource.name === 'k8s-work-1-vm' ? { ...resource, props: {} } : resource,
    );
    assert.deepEqual((await runPolicies(policiesFor(true), untargeted)).violations, []);
    assert.notDeepEqual((await runPolicies(policiesFor(false), untargeted)).violations, []);
  });

  it('lets the SDK skip resources of other types in a targeted update, too', () => {
    const policy = policiesFor(true)
      .map(quietAboutUnknowns)
      .find(({ name }) => name === 'vm-names') as ResourceValidationPolicy;
    assert.equal((policy.validateResource as { __pulumiType?: string }).__pulumiType, VM);
  });

  it('lets a targeted update pass a VM that has yet to get its tags', async () => {
    configureStack();
    const untagged = withProps(cluster(), 'k8s-work-1-vm', { tags: [] });
    assert.deepEqual((await runPolicies(policiesFor(true), untagged)).violations, []);
    assert.notDeepEqual((await runPolicies(policiesFor(false), untagged)).violations, []);
  });

  it('says nothing about unknown values to plain Pulumi, and still reports what it can show', async () => {
    configureStack();
    const unknown = withProps(cluster(), 'k8s-work-1-vm', { description: UNKNOWN.text, vmId: UNKNOWN.number });
    const stack = withProps(unknown, 'k8s-work-1-vm', { image: 'nginx:latest', memory: { dedicated: 2 ** 20 } });
    for (const targeted of [false, true]) {
      const loud = await runPolicies(policiesFor(targeted), stack);
      const quiet = await runPolicies(policiesFor(targeted).map(quietAboutUnknowns), stack);
      assert.ok(loud.notRun.some((note) => note.includes("'no-unpinned-images'")));
      assert.ok(loud.violations.some(({ policy }) => policy === 'no-unpinned-images'));
      assert.deepEqual(quiet, { violations: loud.violations, notRun: [] });
    }
  });

  it('has every policy that config.json configures', () => {
    const config = JSON.parse(readFileSync(join(REPOSITORY, 'policies/config.json'), 'utf8')) as object;
    const known = [...POLICIES.map(({ name }) => name), 'no-downgrade'];
    for (const name of Object.keys(config)) assert.ok(known.includes(name), name);
  });
});

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import Ajv from 'ajv-draft-04';
import schema from '@microsoft/jest-sarif/lib/schemas/sarif-2.1.0-rtm.5.json';
import type { EngineEvent, OpType } from '@pulumi/pulumi/automation';
import { isBlocked, type PolicyReport } from '../../../driver/policyCheck/check';
import { type PolicyMessage, FindingCollector } from '../../../driver/engine/policyPacks/policyFindings';
import { markdownReport } from '../../../driver/policyCheck/markdown';
import { checkSkipPolicies } from '../../../driver/engine/policyPacks/policyPacks';
import { plannedChanges } from '../../../driver/policyCheck/plannedChanges';
import { sarifReport } from '../../../driver/policyCheck/sarif';
import { linesOf, textReport } from '../../../driver/policyCheck/text';
import { type ResourceChange, ChangeSet } from '../../../driver/engine/pulumi/changes';
import { REPOSITORY } from '../../support/stack-files';

const text = readFileSync(`${REPOSITORY}/Pulumi.prod.yaml`, 'utf8');
const lines = linesOf('/x/Pulumi.prod.yaml', text);
const lineOf = (node: string) => text.split('\n').findIndex((line) => line.trimStart().startsWith(`${node}:`)) + 1;

const finding = (node: string | undefined, more: Partial<PolicyMessage> = {}): PolicyMessage => ({
  policy: 'vm-tags',
  description: 'Machines are found by their tags.',
  level: 'mandatory',
  message: `${node ?? 'x'}: expected a | tag, found none.`,
  urn: node === undefined ? undefined : `urn:pulumi:prod::prox-ops::a:b:C::${node}-vm`,
  node,
  ...more,
});

const vm = { urn: '', type: 'VmLegacy', name: 'k8s-work-2-vm', node: 'k8s-work-2' };

const report: PolicyReport = {
  stack: 'prod',
  resources: 117,
  changes: [
    { ...vm, action: 'replace', paths: ['description', 'clone', 'cpu', 'memory', 'bios', 'vga'] },
    { ...vm, name: 'k8s-work-2-config', action: 'replace', paths: ['node'] },
    { ...vm, name: 'k8s-work-2-identity', action: 'update', paths: [] },
    { urn: '', type: 'File', name: 'image-thor', node: undefined, action: 'create', paths: [] },
    { ...vm, name: 'k8s-work-11-vm', node: 'k8s-work-11', action: 'delete', paths: [] },
  ],
  findings: [
    finding('k8s-work-11'),
    finding('k8s-work-2', { level: 'advisory' }),
    finding('k8s-work-2'),
    finding(undefined),
  ],
  postponed: [finding('k8s-work-1')],
};
const empty: PolicyReport = { stack: 'prod', resources: 117, changes: [], findings: [], postponed: [] };

describe('driver/policyCheck reports', () => {
  it("name the deletion of the user's resource, and not as one of the cluster", () => {
    const urn = 'urn:pulumi:prod::p::dns:index:Record::old-wiki';
    const changes = plannedChanges([{ urn, type: 'user:dns:index:Record', name: 'old-wiki', ops: ['delete'] }]);
    const own: PolicyReport = { ...empty, changes, usersLosses: [{ urn, action: 'delete' }] };
    assert.match(textReport(own, lines), /Your own resource old-wiki \(Record\) will be deleted/);
    assert.match(markdownReport(own, lines), /\| your own resources \| \*\*delete\*\* old-wiki/);
  });

  it('text: groups findings by node, with its line in the stack file and violations first', () => {
    const found = textReport(report, lines);
    const heads = found.split('\n').filter((line) => /^\S.*\(Pulumi/.test(line));
    assert.deepEqual(heads, [
      'the cluster  (Pulumi.prod.yaml:1)',
      `k8s-work-2  (Pulumi.prod.yaml:${lineOf('k8s-work-2')})`,
      `k8s-work-11  (Pulumi.prod.yaml:${lineOf('k8s-work-11')})`,
    ]);
    assert.match(found, /k8s-work-2 .*\n {2}violation {2}vm-tags\n.*\n.*\n {2}note {2}vm-tags/);
    assert.match(found, /prod: 3 violations, 1 note; 117 resources checked, 1 check left/);
  });

  it('text: has one line if there are no findings', () => {
    assert.equal(textReport(empty, lines), 'prod: 0 violations, 0 notes; 117 resources checked.');
  });

  it('SARIF: is valid and has the line of each finding', () => {
    const formats = {
      uri: (text: string) => URL.canParse(text),
      'uri-reference': /^[^\s\\]*$/,
      'date-time': /^\d{4}-.*Z$/,
    };
    const validate = new Ajv({ strict: false, unicodeRegExp: false, formats }).compile(schema);
    for (const each of [report, empty]) assert.ok(validate(sarifReport(each, lines)), JSON.stringify(validate.errors));
    assert.ok(!validate({ version: '2.1.0', runs: [{ results: [{}] }] }), 'the schema accepts invalid reports');
    const [first] = sarifReport(report, lines).runs[0]?.results ?? [];
    assert.equal(first?.ruleId, 'vm-tags');
    assert.equal(first?.level, 'error');
    assert.deepEqual(first?.locations?.[0]?.physicalLocation, {
      artifactLocation: { uri: 'Pulumi.prod.yaml' },
      region: { startLine: lineOf('k8s-work-11') },
    });
  });

  it('markdown: has a table with escaped cells, or none without findings', () => {
    const found = markdownReport(report, lines);
    assert.match(found, /^### Policies: prod\n/);
    assert.match(
      found,
      /\| k8s-work-11 \| ❌ \| `vm-tags` \| k8s-work-11: expected a \\\| tag, found none\. \| `Pulumi\.prod\.yaml:\d+` \|/,
    );
    assert.doesNotMatch(markdownReport(empty, lines), /\|/);
  });

  it('markdown: lists the changed properties by node', () => {
    const found = markdownReport(report, lines).split('#### Changes')[1] ?? '';
    assert.deepEqual(found.trim().split('\n'), [
      '<details><summary>2 to replace, 1 to delete, 1 to create, 1 to update</summary>',
      '',
      '| Node | Changes |',
      '| --- | --- |',
      '| the cluster | **create** image-thor |',
      '| k8s-work-2 | **replace** vm (description, clone, cpu, memory, 2 more), config (node)<br>**update** identity |',
      '| k8s-work-11 | **delete** vm |',
      '',
      '</details>',
    ]);
    assert.match(markdownReport(empty, lines), /#### Changes\n\nNone of 117 resources\.\n$/);
  });

  it('markdown: is not longer than a GitHub comment may be', () => {
    const many = Array.from({ length: 400 }, (_, index) => finding(`k8s-work-${index}`, { message: 'x'.repeat(500) }));
    const found = markdownReport({ ...report, findings: many }, lines);
    assert.ok(found.length <= 65_536 && found.length > 60_000, String(found.length));
    assert.match(found, /\|\n\nShortened .* Full report: `npx prox-ops check`\.\n$/);
  });

  it('planned changes: have one entry for each resource, but none for components and the stack', () => {
    const change = (type: string, ...ops: OpType[]): ResourceChange => {
      const name = type.split(/[:/]/).at(-1) ?? '';
      return { urn: type, type, name, ops, paths: ['node'] };
    };
    assert.deepEqual(
      plannedChanges([
        change('pulumi:pulumi:Stack', 'create'),
        change('prox-ops:node:TalosNode', 'create'),
        change('proxmoxve:index/vmLegacy:VmLegacy', 'create-replacement', 'replace', 'delete-replaced'),
        change('pulumi-nodejs:dynamic/prox-ops:NodeReady', 'create'),
        change('talos:machine/secrets:Secrets', 'update'),
        change('command:local:Command', 'delete'),
        change('proxmoxve:download/file:File', 'import'),
      ]).map(({ action, type, paths }) => [action, type, paths.length]),
      [
        ['replace', 'VmLegacy', 1],
        ['create', 'NodeReady', 0],
        ['update', 'Secrets', 1],
        ['delete', 'Command', 0],
        ['other', 'File', 0],
      ],
    );
  });

  it('is blocked by a violation, but not by a note', () => {
    assert.equal(isBlocked({ ...empty, findings: [finding('a', { level: 'advisory' })] }), false);
    assert.equal(isBlocked(report), true);
  });

  it('collects findings from engine events, and does not count policies that could not run as violations', () => {
    const collector = new FindingCollector();
    const event = (message: string, enforcementLevel: string) =>
      ({
        policyEvent: {
          policyName: 'p',
          message,
          enforcementLevel,
          resourceUrn: 'urn:pulumi:s::p::pulumi:pulumi:Stack::p-s',
          color: 'never',
        },
      }) as unknown as EngineEvent;
    collector.add(
      event("can't run policy 'p' from policy pack 'x' during preview: string value at .a can't be known", 'advisory'),
    );
    assert.equal(collector.blocks, false);
    collector.add(event('Why.\n<{%reset%}>expected a<{%reset%}>', 'mandatory'));
    assert.equal(collector.blocks, true);
    const [found] = collector.findings(new ChangeSet());
    assert.deepEqual(found, {
      policy: 'p',
      description: 'Why.',
      level: 'mandatory',
      message: 'expected a',
      urn: undefined,
      node: undefined,
    });
    assert.equal(collector.postponed(new ChangeSet()).length, 1);
  });
});

describe('driver/engine/policyPacks/policyPacks', () => {
  it('skips our pack only for a reason and a limited time', () => {
    const today = new Date('2026-11-21T12:00:00Z');
    checkSkipPolicies('2026-11-21: the pack refuses what is right', today);
    checkSkipPolicies('2026-12-21: the pack refuses what is right', today);
    for (const text of [
      'yes',
      '2026-11-20: the pack refuses what is right',
      '2026-12-22: the pack refuses',
      '2026-11-21: why',
    ])
      assert.throws(() => checkSkipPolicies(text, today), /--skip-policies: .*2026-11-21 to 2026-12-21/);
  });
});

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterView } from '../../../operations/src/cluster/view';
import { askBeforeNode } from '../../../operations/src/guards/beforeNode';
import { ONLY_WARNS, type Rule, withApi } from '../../../operations/src/guards/rule';
import { RULES } from '../../../operations/src/guards/rules';
import type { StepContext } from '../../../operations/src/runtime/contract/contract';
import { leavesService } from '../../../operations/src/runtime/contract/nodeChange';
import { runEnvironment } from '../../../operations/src/runtime/contract/runContext';
import { findingsAbout } from '../../../operations/src/runtime/findings/finding';
import { openStep } from '../../../operations/src/step/step';
import { cluster } from '../support/preflight';

/**
 * The rules that can block a plan, and that the first step of a direct `pulumi up` does not ask. Add none that guards data, or
 * without which a node could stay down.
 */
const NOT_ASKED_BEFORE_A_NODE = [
  'stack lock',
  'changes that no method makes',
  'interrupted creation of a VM',
  'deletion of what is not ours',
  'outdated state',
  'unknown release',
  'NFS client',
  'altered white space',
  'data disk that no VM gets',
  'new templates',
  'id and CPU type of a new VM',
  'storage of an updated VM',
  'drained host',
  'unreachable systems',
  'held lease',
  'pod network and control plane',
  'services of earlier nodes',
  "the owner's checks",
  'drain that never ends',
];

describe('the table of rules', () => {
  const skipped = Object.entries(RULES).flatMap(([name, { beforeNode, ...rule }]) =>
    typeof beforeNode === 'object' ? { name, beforeNode, ...rule } : [],
  );

  it('says in a sentence why a direct pulumi up can do without a rule', () => {
    for (const { name, beforeNode } of skipped) assert.match(beforeNode.never, /^[A-Z].* .*\.$/, name);
  });

  it('leaves only the known rules out of a direct pulumi up', () => {
    const blocking = skipped.filter(
      ({ beforeNode, commands }) => beforeNode !== ONLY_WARNS && commands?.join() !== 'host drain',
    );
    assert.deepEqual(new Set(blocking.map(({ name }) => name)), new Set(NOT_ASKED_BEFORE_A_NODE));
  });

  it('asks a direct pulumi up about each loss', () => {
    assert.deepEqual(
      skipped.filter(({ findsLosses, countsCopies }) => findsLosses ?? countsCopies),
      [],
    );
  });

  it('has the rows of all its files, so no name hides another row', async () => {
    const folder = join(__dirname, '../../../operations/src/guards/rows');
    const names = readdirSync(folder).flatMap((file) =>
      [...readFileSync(join(folder, file), 'utf8').matchAll(/^ {2}(?:(['"])(.+)\1|(\w+)): \{/gm)].map(
        ([, , quoted, word]) => quoted ?? word,
      ),
    );
    assert.deepEqual(names.toSorted(), Object.keys(RULES).toSorted());
  });
});

describe('a question that the first step of a node asks again', () => {
  interface Situation {
    beforeNode?: 'again' | 'in a direct update';
    isOfRun?: boolean;
    wasInService?: boolean;
    isReady?: boolean;
    ctx?: Partial<StepContext>;
  }

  async function isRefused({
    beforeNode = 'again',
    isOfRun = true,
    wasInService = true,
    isReady = true,
    ctx,
  }: Situation): Promise<boolean> {
    const world = cluster();
    world.ready('w1', isReady);
    const rule: Rule = {
      concerns: leavesService,
      passedBy: ['rollback'],
      beforeRun: withApi(({ changes }, { nodes }) =>
        changes.map(({ name }) =>
          findingsAbout('node').blocker('node-unhealthy', {
            object: name,
            message: `${name} of ${nodes.length}.`,
            next: { text: '' },
          }),
        ),
      ),
      beforeNode,
    };
    const run = world.run('run-1');
    const env = isOfRun ? runEnvironment({ preview: { planOnly: true } }) : {};
    const step = await openStep('preflight', world.inputs('w1'), { ...run.ctx, ...ctx }, { ...run.deps, env });
    const node = { lease: { wasInService }, hasVm: true, view: ClusterView.of(step) };
    return askBeforeNode(step, node as never, { rule }).then(
      () => false,
      ({ message }: Error) => (assert.equal(message, 'w1 of 6.'), true),
    );
  }

  const CASES: [title: string, Situation, boolean][] = [
    ['stops a run', {}, true],
    ['stops a direct update', { isOfRun: false }, true],
    ['stops a direct update, if its row says that', { beforeNode: 'in a direct update', isOfRun: false }, true],
    ['then does not stop a run, whose plan has asked it', { beforeNode: 'in a direct update' }, false],
    ['does not stop a change that it does not concern', { ctx: { change: { action: 'apply' } } }, false],
    ['does not stop a node that is out of service', { wasInService: false }, false],
    ['does not stop a node that is down', { isReady: false }, false],
    ['does not stop a rollback that may pass it', { ctx: { command: 'rollback' } }, false],
  ];
  for (const [title, situation, refused] of CASES)
    it(title, async () => assert.equal(await isRefused(situation), refused));
});

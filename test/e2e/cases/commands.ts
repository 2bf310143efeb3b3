import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { editStack, generations, withEdits } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { REPOSITORY } from '../../support/stack-files';
import { atTerminal } from '../../support/terminal';

const [FIRST, SECOND] = ['k8s-work-1', 'k8s-work-2'];

/** Needs a cluster with two workers and no pending change, and leaves none. Ends with a rollout. */
export function testCommands(engine: EngineLab): void {
  describe('the commands that read the planner', () => {
    const set = (path: string, value: unknown, node = FIRST) =>
      editStack(engine, (document, nodes) => document.setIn([...nodes, node, ...path.split('.')], value));

    it('preview --replace and --set without a write to the stack file, also if that lacks the salt of the state', () =>
      withEdits(engine, async () => {
        const original = readFileSync(engine.stackFile, 'utf8');
        const text = original.replace(/^encryptionsalt:.*\n/m, '');
        assert.notEqual(text, original);
        writeFileSync(engine.stackFile, text);
        const plan = await engine.exits(0, 'plan', '--json', '--replace', FIRST, '--set', 'rollout.firstWatchTime=77');
        const { nodes } = JSON.parse(plan) as { nodes: { name: string; action: string; watch: number }[] };
        assert.deepEqual(
          nodes.map(({ name, action, watch }) => [name, action, watch]),
          [[FIRST, 'replace', 77]],
        );
        assert.equal(readFileSync(engine.stackFile, 'utf8'), text);
      }));

    for (const [path, value, warns] of [
      ['hardware.memory', 40960, true],
      ['patches', [{ machine: { env: { TZ: 'UTC' } } }], true],
      ['bios', 'ovmf', false],
    ] as const)
      it(`${warns ? 'warn' : 'do not warn'} in a direct preview that roll would keep the VM for ${path}`, () =>
        withEdits(engine, async () => {
          set(path, value);
          const { code, output } = await engine.pulumi(['preview']);
          assert.deepEqual([code, output.includes(`deletes the VM of ${FIRST}`)], [0, warns], output);
        }));

    it('name check --roll if only that passes', () =>
      withEdits(engine, async () => {
        for (const node of [FIRST, SECOND]) set('hardware.memory', 40960, node);
        assert.match(await engine.exits(2, 'check'), /check --roll/);
      }));

    it('show the changes and refusals of plan in check --roll, also when a policy is violated', () =>
      withEdits(engine, async () => {
        type Report = { nodes: { name: string; action: string; why: string[] }[]; changes?: { action: string }[] };
        const nodesIn = ({ nodes }: Report) => nodes.map(({ name, action, why }) => [name, action, why]);
        for (const node of [FIRST, SECOND]) set('hardware.memory', 40960, node);
        set('patches', [{ cluster: { network: { dnsDomain: 'home.arpa' } } }], SECOND);
        const planned = nodesIn(JSON.parse((await engine.proxOps('plan', '--json')).stdout) as Report);

        const [file, policies] = [join(engine.project, 'check.json'), join(engine.project, 'Pulumi.lab.policies.json')];
        assert.match(await engine.exits(0, 'check', '--roll', '--out', file), /cluster\.network\.dnsDomain/);
        const report = JSON.parse(readFileSync(file, 'utf8')) as Report;
        rmSync(file);
        assert.deepEqual(nodesIn(report), planned);
        assert.equal(report.nodes.find(({ name }) => name === FIRST)?.action, 'restart');
        assert.deepEqual([...new Set(report.changes?.map(({ action }) => action))], ['update']);

        writeFileSync(policies, JSON.stringify({ 'vm-tags': { required: ['backup-daily'] } }));
        const violated = await engine.exits(2, 'check', '--roll', '--json').finally(() => rmSync(policies));
        assert.deepEqual(nodesIn(JSON.parse(violated) as Report), planned);
      }));

    it('offer roll for an up that needs a drain, but only at a terminal, which asks again after a typo', async () => {
      const before = generations(engine);
      set('hardware.memory', 40960);
      await engine.exits(2, 'up');
      const place = { cwd: engine.project, env: engine.lab.processEnvironment() };
      const up = `${process.execPath} ${join(REPOSITORY, 'driver/bin/prox-ops.js')} up`;
      const { code, output } = await atTerminal(up, place, [
        [/k8s-work-1\?\s+Type 'yes': $/, 'yse'],
        [/or 'no': $/, 'yes'],
      ]);
      assert.equal(code, 0, output);
      assert.doesNotMatch(output, /failed after|refused/);
      assert.deepEqual(generations(engine), before);
    });
  });
}

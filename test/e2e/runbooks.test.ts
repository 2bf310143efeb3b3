import assert from 'node:assert/strict';
import { join } from 'node:path';
import { editStack, release } from '../support/engine-cluster';
import { EngineLab, type Finished } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';
import { NODE, Scenes } from '../support/runbook-scenes';
import { type Block, blocksOf, namedCommands, type Runbook, runbooks } from '../support/runbooks';
import { REPOSITORY } from '../support/stack-files';
import { Transcript } from '../support/transcript';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
/** These nodes stay on the first release, so a command for the whole cluster changes only two workers. */
const KEPT = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-3'];
/** The first runbook builds the cluster and the last one loses it. Secrets can only be rotated without pending changes. */
const ORDER: Runbook[] = [
  'build',
  'secrets',
  'rolling-replace',
  'in-place',
  'rollback',
  'troubleshooting',
  'break-glass',
  'rebuild',
];
/** These runbooks stop machines that no rollout would stop, so the safety monitor is disarmed. */
const WITHOUT_MONITOR: Runbook[] = ['break-glass', 'rebuild'];
/** The last part of the tutorial, and the bad days. */
const WITH_TRANSCRIPT: Runbook[] = ['build', 'rollback', 'troubleshooting', 'break-glass', 'rebuild'];
/** A kill may come just before Pulumi records its next step as pending, or just after. */
const RACY = /^cleared \d+ pending operation/;
const DRIVER = `"${process.execPath}" "${join(REPOSITORY, 'driver/bin/prox-ops.js')}"`;
/** Makes `npx prox-ops` run the driver of this repository, confirms its question, and shows each command before its output. */
const PROLOGUE = `set -euo pipefail
npx() {
  shift
  case "$* " in
    'roll '* | rollback* | upgrade* | reboot* | destroy* | rebuild* | 'orphans --delete'* | 'secrets rotate'*) set -- "$@" --yes
  esac
  ${DRIVER} "$@"
}
exec 2>&1
trap 'echo "$ $BASH_COMMAND"' DEBUG
`;

describe('the commands of the runbooks, in the lab', () => {
  let engine: EngineLab;
  let scenes: Scenes;

  before(async () => {
    engine = await EngineLab.start({ base: 151, nodes: NODES, rollout: { healthPasses: 1, strategy: 'replace' } });
    await release(engine, 'v1.12.4');
    editStack(engine, (document, nodes) => {
      for (const node of KEPT) document.setIn([...nodes, node, 'release'], 'b');
    });
    scenes = new Scenes(engine);
  });

  after(async () => {
    await engine?.close();
  });

  it('include every runbook', () => {
    // workflows.test.ts runs the other one, which needs a stack of `init`.
    assert.deepEqual(runbooks().sort(), [...ORDER, 'move-state'].sort());
  });

  for (const runbook of ORDER) {
    describe(runbook, () => {
      const transcript = new Transcript(`runbook-${runbook}`, RACY);

      before(() => {
        if (WITHOUT_MONITOR.includes(runbook)) engine.lab.monitor.disarm();
      });

      after(() => scenes.change(''));

      for (const block of blocksOf(runbook))
        it(title(block), async () => {
          await scenes.change(block.scene);
          const finished = await shell(block);
          transcript.add(`# ${block.scene || 'healthy'}`, finished, engine.project);
          assert.equal(finished.code, block.exit, finished.output);
        });

      if (WITH_TRANSCRIPT.includes(runbook)) it('prints what its transcript has', () => transcript.assertUnchanged());

      if (!WITHOUT_MONITOR.includes(runbook))
        it('violated no invariant', async () => {
          await engine.lab.armed();
          await assertInvariants(engine);
        });

      it('names only commands and options that exist', async () => {
        for (const command of namedCommands(runbook)) await assertExists(command);
      });
    });
  }

  function shell({ text }: Block): Promise<Finished> {
    return engine.runWith(scenes.variables(text), 'bash', '-c', PROLOGUE + text);
  }

  /** Asserts that the command's help lists each of its options. */
  async function assertExists(command: string): Promise<void> {
    const words = command.split(/\s+/).slice(1);
    const names = words.slice(0, words.findIndex((word) => !/^[a-z]+(-[a-z]+)*$/.test(word)) >>> 0);
    const { code, output } = await engine.proxOps(...names.filter((name) => name !== NODE), '--help');
    assert.equal(code, 0, `${command}: ${output}`);
    for (const option of words.filter((word) => word.startsWith('--')))
      assert.match(output, new RegExp(`${option}\\b`), `${command}: no option ${option}`);
  }
});

function title({ text, scene, exit }: Block): string {
  const commands = text.trim().split('\n').join('; ');
  return `${commands}${scene === '' ? '' : ` [${scene}]`}${exit === 0 ? '' : ` (exit code ${exit})`}`;
}

import assert from 'node:assert/strict';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Scene } from './scene.js';

const NODE = 'worker-3';

describe('safety monitor, I15: the plan of a run', () => {
  let folder: string;
  let scene: Scene;
  /** The process of the newest run, which is the only one that lives. */
  let pid: number;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'prox-ops-runs-'));
    pid = 0;
    scene = new Scene({ runLogs: [folder], processes: () => [{ pid, commandLine: 'node' }] }).build();
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const log = (type: string, fields: object = {}): void =>
    appendFileSync(
      join(folder, `${pid}.jsonl`),
      `${JSON.stringify({ type, at: '2026-11-22T00:00:00Z', ...fields })}\n`,
    );
  const open = (command: string): void => log('run.opened', { command, actor: { pid: ++pid } });
  const finish = (outcome: string): void => log('node.finished', { node: NODE, outcome });
  const reported = async (): Promise<string[]> => (await scene.verdict('I15')).violations.map(({ what }) => what);
  const reboot = (): void => scene.emit({ type: 'api.write', api: 'talos', method: 'Reboot', path: '', subject: NODE });
  const unplanned = (act: string, node = NODE): string =>
    `${node} was ${act}, although the plan of roll did not show that`;

  function begin(actions: string[] | undefined): void {
    open('roll');
    log('run.started', { nodes: [{ name: NODE, actions }] });
    log('node.started', { node: NODE });
  }

  function configure(): void {
    const { vmid, generation } = scene.node(NODE);
    scene.emit({ type: 'machine.changed', vmid, name: NODE, generation, before: 'a', after: 'b' });
  }

  it('accepts a planned replacement, and reports that of another node', async () => {
    begin(['replace']);
    scene.replace(NODE);
    finish('replaced');
    scene.replace('worker-1');
    assert.deepEqual(
      await reported(),
      ['drained', 'stopped', 'deleted'].map((act) => unplanned(act, 'worker-1')),
    );
  });

  it('lets restore-disk change the node that it was given, but not stop it', async () => {
    log('run.opened', { command: 'restore-disk', arguments: [NODE], actor: { pid: ++pid } });
    configure();
    reboot();
    assert.deepEqual(await reported(), [`${NODE} was stopped, although the plan of restore-disk did not show that`]);
  });

  it('reports a harsher method than the planned one, also in a rollback', async () => {
    begin(['upgrade']);
    log('rollback.started', { node: NODE });
    scene.replace(NODE);
    assert.deepEqual(await reported(), [unplanned('deleted')]);
  });

  it('accepts a reboot for new settings only when they are taken back', async () => {
    begin(['apply']);
    configure();
    reboot();
    log('phase.started', { node: NODE, phase: 'roll back' });
    reboot();
    finish('restored');
    assert.deepEqual(await reported(), [unplanned('stopped')]);
  });

  it('reports a change before the plan', async () => {
    open('roll');
    configure();
    assert.deepEqual(await reported(), [unplanned('reconfigured')]);
  });

  it('judges a log without actions by its report', async () => {
    begin(undefined);
    scene.replace(NODE);
    finish('upgraded');
    reboot();
    assert.deepEqual(await reported(), [
      `${NODE} was deleted, but the report of roll calls it upgraded`,
      `${NODE} was stopped while roll reported no change of it`,
    ]);
  });

  it('lets a run delete a half created VM only if it has announced that for this node', async () => {
    open('roll');
    log('progress', { node: 'another', message: 'removing the half created VM 113' });
    scene.deleteVm(NODE);
    assert.deepEqual(await reported(), [unplanned('stopped'), unplanned('deleted')]);
  });

  it('lets abort restart a node that it reports, but delete none', async () => {
    open('abort');
    scene.deleteVm(NODE);
    log('run.finished');
    assert.deepEqual(await reported(), [
      `${NODE} was deleted, although the plan of abort did not show that`,
      `${NODE} was changed, but the report of abort does not name it`,
    ]);
  });

  it('leaves its node to a killed run, until another run has finished that node', async () => {
    begin(['apply']);
    open('roll');
    configure();
    assert.deepEqual(await reported(), []);
    finish('restored');
    configure();
    assert.deepEqual(await reported(), [unplanned('reconfigured')]);
  });

  it('does not judge what happens by hand, after a run, or after its process has ended', async () => {
    open('roll');
    await scene.monitor.byHand(async () => reboot());
    log('run.finished');
    reboot();
    open('roll');
    pid += 1;
    reboot();
    assert.deepEqual(await reported(), []);
  });

  it('says that it has checked nothing without event logs', async () => {
    assert.match((await new Scene().build().verdict('I15')).unwatched ?? '', /no event logs/);
  });
});

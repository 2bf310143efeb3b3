import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { folderBelow, readProjectId } from '@prox-ops/operations/runtime/files/privateFolder';
import { homeInventory } from '../../lab/inventory/home';
import { reportFigures } from '../../lab/proxmox/reporting';
import { encryptedVolume } from '../support/encryption';
import { generations, setKey, talosVersions } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { addDataDisk, installPackage, PROXMOX, stackIn, STATE } from '../support/installedPackage';
import { readPage } from '../support/manual';
import { testNetwork } from '../support/network';
import { atTerminal, type Reply } from '../support/terminal';
import { Transcript } from '../support/transcript';

const BASE = 174;
const WORKER = 'home-work-1';
const [OLD, NEW] = ['v1.13.8', 'v1.13.9'];
const YES: Reply = [/Type 'yes': $/, 'yes'];
/** A rollback that follows at once sets the taint only if Kubernetes has already noticed that the kubelet is silent. */
const RACY: Record<string, RegExp> = { 'rolled-back-rollout': /out-of-service/, 'failed-rollout': /out-of-service/ };
const BUDGET = 'kubectl create poddisruptionbudget notes --selector app=notes --min-available 1';

/** The commands of steps 2 to 7. The lab's pods have no shell, so `kubectl exec` is left to the tests on real nodes. */
function steps(): string[] {
  const text = /^## 2\. [^]*?(?=^## \D)/m.exec(readPage('tutorial.md'))![0];
  const commands = [...text.matchAll(/^```sh\n([^`]+)/gm)].flatMap(([, block = '']) => block.trim().split('\n'));
  return commands.filter((command) => !command.includes(' exec '));
}

/** Each test continues the one before. */
describe('what a new user reads at a terminal of 80 columns', () => {
  let engine: EngineLab;
  let folder: string;
  let transcript: Transcript;

  /** The transcripts show the folder above the project as ~. */
  const stateHome = (): string => join(dirname(folder), '.local', 'state');

  function run(command: string, replies: Reply[] = []): ReturnType<typeof atTerminal> {
    const env: NodeJS.ProcessEnv = { ...engine.lab.processEnvironment(), KUBECONFIG: join(folder, 'home.kubeconfig') };
    for (const name of [...STATE, ...PROXMOX]) delete env[name];
    env.XDG_STATE_HOME = stateHome();
    // npm would draw its own spinner.
    return atTerminal(command, { cwd: folder, env: { ...env, npm_config_progress: 'false' } }, replies);
  }

  async function type(command: string, exit = 0, replies: Reply[] = []): Promise<string> {
    const finished = await run(command, replies);
    transcript.add(`$ ${command}`, finished, folder);
    assert.equal(finished.code, exit, `${command}\n${finished.output}`);
    return finished.output;
  }

  function reads(title: string, name: string, commands: () => Promise<void>): void {
    it(title, async () => {
      transcript = new Transcript(name, RACY[name]);
      await commands();
      transcript.assertUnchanged();
    });
  }

  async function init(command: string): Promise<void> {
    const { PROXMOX_VE_ENDPOINT: endpoint = '', PROXMOX_VE_API_TOKEN: token = '' } = engine.lab.processEnvironment();
    const printed = await type(
      `${command} --talos ${OLD} --image-factory ${engine.lab.world.network.imageFactoryUrl}`,
      0,
      [
        [/: $/, new URL(endpoint).host],
        [/yes\/no\): $/, 'yes'],
        [/not shown\): $/, token],
        [/\]: $/, ''],
      ],
    );
    const preview = await run(`${/eval .*/.exec(printed)![0]} && pulumi preview --non-interactive`);
    assert.equal(preview.code, 0, preview.output);
    // Step 3 refers to this key.
    assert.match(readFileSync(stackIn(folder).stackFile, 'utf8'), /^ {4}patches:$/m);
    addDataDisk(folder, { drainTimeout: 15, drainAttempts: 1, maxRemediations: 1, applyTimeout: 20 });
  }

  before(async () => {
    // Without these nodes, the lab adds no workloads.
    const nodes = ['a node that is never built'];
    const inventory = homeInventory(testNetwork(BASE), 1);
    engine = await EngineLab.start({ base: BASE, nodes, withoutStackFile: true, inventory });
    folder = join(dirname(engine.project), 'home');
    mkdirSync(folder);
    await installPackage(folder);
  });

  after(() => engine?.close());

  reads('follows the tutorial', 'tutorial', async () => {
    const passphrase: Reply = [/[Pp]assphrase.*: $/, 'only for the lab'];
    for (const command of steps()) {
      if (command.includes('prox-ops init')) await init(command);
      else if (command.includes('prox-ops roll')) await type(command, 0, [YES]);
      else await type(command, 0, command.includes('prox-ops backup') ? [passphrase, passphrase] : []);
    }
    assert.deepEqual(talosVersions(engine), { 'home-ctrl-1': OLD, [WORKER]: OLD });
  });

  reads('sees a wrong setting taken back, and gives the nodes more memory', 'settings', async () => {
    setKey(stackIn(folder), 'talos.kubelet', { extraArgs: { 'max-pod': '250' } });
    await type('npx prox-ops up', 3);
    setKey(stackIn(folder), 'talos.kubelet', undefined);
    setKey(stackIn(folder), 'roles.controlplane.memory', 6144);
    setKey(stackIn(folder), 'roles.worker.memory', 20_480);
    await type('npx prox-ops roll', 0, [YES]);
  });

  reads('sees what blocks a plan', 'blocked-plan', async () => {
    await type(`npx prox-ops release ${NEW}`);
    await type(BUDGET);
    await type('npx prox-ops plan', 2);
    await type('kubectl delete poddisruptionbudget notes');
  });

  it('gets a plan for both nodes once nothing blocks it', async () => {
    const { code, output } = await run('npx prox-ops plan');
    assert.equal(code, 0, output);
    assert.match(output, /home-ctrl-1[^]*home-work-1/);
  });

  reads('sees a node rolled back when its new VM has the wrong kubelet', 'rolled-back-rollout', async () => {
    const { faults } = engine.lab;
    const before = generations(engine);
    await type('npx prox-ops roll --nodes home-ctrl-1', 0, [YES]);
    assert.deepEqual([talosVersions(engine)['home-ctrl-1'], generations(engine)], [NEW, before]);
    faults.set('wrong-kubelet-version', WORKER);
    await type('npx prox-ops roll --strategy replace', 3, [YES, [/rolling back/, () => faults.clear()]]);
    await type('npx prox-ops status');
    assert.equal(talosVersions(engine)[WORKER], OLD);
  });

  reads('sees a rollout fail, and resumes it', 'failed-rollout', async () => {
    const { faults } = engine.lab;
    const before = generations(engine);
    await type(`npx prox-ops rollback ${WORKER} --clear`);
    faults.set('clone-task-fails', WORKER);
    await type('npx prox-ops roll --strategy replace', 4, [YES]);
    await type('npx prox-ops status');
    faults.clear();
    // Until its next report, up to 10 s away, the host counts the memory of the deleted VM as used.
    reportFigures(engine.lab.parts.proxmox.site);
    await type('npx prox-ops roll --yes');
    assert.notEqual(generations(engine)[WORKER], before[WORKER]);
  });

  reads('sees that a machine will not boot, that it is off, and that the state is damaged', 'bad-days', async () => {
    const { address } = engine.lab.status().machines.find(({ node }) => node === WORKER)!;
    writeFileSync(join(folder, 'encrypt.yaml'), JSON.stringify(encryptedVolume('EPHEMERAL')));
    await type('npx prox-ops talosconfig home.talosconfig');
    await type(`talosctl --talosconfig home.talosconfig -n ${address} patch machineconfig --patch @encrypt.yaml`);
    await type('npx prox-ops health', 2);
    engine.lab.parts.proxmox.byHand.stop(1002);
    await type(`kubectl wait node/${WORKER} --for=condition=Ready=Unknown --timeout=3m`);
    await type('npx prox-ops status');
    const saved = folderBelow(stateHome(), readProjectId(folder)!.id);
    const states = join(saved, 'stacks/home/state/.pulumi');
    // Otherwise a whole copy takes its place.
    for (const copy of ['history', 'prox-ops/prox-ops/home/recovery', 'stacks/prox-ops/home.json.bak'])
      rmSync(join(states, copy), { recursive: true, force: true });
    writeFileSync(join(states, 'stacks/prox-ops/home.json'), '{"version":');
    await type('npx prox-ops up', 2);
  });
});

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { parse } from 'yaml';
import { planCluster } from '../../../config/plan';
import {
  findPowerTalosconfig,
  findToken,
  inTimeAfter,
  powerAccess,
  readGivenFile,
} from '../../../driver/features/power/access';
import { refuseDrainedHost } from '../../../driver/rollout/common/lease';
import { fromLease, toLease } from '../../../operations/src/lease/leaseRecord';
import { StackFile } from '../../simulation/stackFile';
import { restoredEnvironment, temporaryFolder } from '../../tools/fakes';

const { config } = new StackFile({ nodes: [] }).read();
const TOKEN = 'prox-ops@pve!prox-ops=11111111-2222-3333-4444-555555555555';

describe('the credentials for a shutdown without a state', () => {
  const folder = temporaryFolder();
  restoredEnvironment();
  let file: string;
  let reports: string[];

  beforeEach(() => {
    file = join(folder.path, 'talosconfig');
    reports = [];
    Object.assign(process.env, { TALOSCONFIG: file, PROXMOX_VE_API_TOKEN: TOKEN });
  });

  async function access(given?: string, cluster = config) {
    const lost = () => Promise.reject(new Error('the bucket does not answer'));
    const workspace = { workDir: folder.path, envVars: {} };
    const stack = { name: 'home', workspace, exportStack: lost, getAllConfig: lost };
    return powerAccess(stack, cluster, given === undefined ? given : readGivenFile(given), (line) =>
      reports.push(line),
    );
  }

  it("are the cluster's context of TALOSCONFIG, and the token of the environment", async () => {
    writeFileSync(file, 'context: work\ncontexts: { work: {}, simulated: {} }\n');
    const { talosconfig, proxmoxToken } = await access();
    assert.deepEqual([parse(talosconfig).context, proxmoxToken], ['simulated', TOKEN]);
  });

  it('have the context of another name only if its file is given', async () => {
    writeFileSync(file, 'context: work\ncontexts: { work: {} }\n');
    assert.equal((await access()).talosconfig, '');
    assert.match(reports.join('\n'), /Continuing without Talos: .*has no context named simulated/);
    assert.equal(parse((await access(file)).talosconfig).context, 'work');
  });

  it('refuse a given file that is no talosconfig, without showing it', async () => {
    for (const text of ['hunter2', 'hunter2: [', '']) {
      writeFileSync(file, text);
      await assert.rejects(access(file), /talosconfig is not a talosconfig[.:].*To save/);
    }
  });

  for (const mayWait of [false, true])
    it(`come from a late state only for a start (${mayWait ? 'start' : 'shutdown'})`, async () => {
      let answer: (text: string) => void;
      const late = new Promise<string>((resolve) => (answer = resolve));
      mock.timers.enable({ apis: ['setTimeout'] });
      const found = findPowerTalosconfig(late, 'home', () => answer('of the state'), mayWait);
      mock.timers.runAll();
      mock.timers.reset();
      assert.equal(await found, mayWait ? 'of the state' : '');
    });

  it('include a late token for a start, which then also reads the rest of that state', async () => {
    delete process.env['PROXMOX_VE_API_TOKEN'];
    let answer!: (text: string) => void;
    const late = new Promise<string>((resolve) => (answer = resolve));
    mock.timers.enable({ apis: ['setTimeout'] });
    const [ofShutdown, ofStart] = [false, true].map((mayWait) => findToken(late, () => undefined, mayWait));
    const rest = inTimeAfter(
      ofStart!,
      late.then(() => 'nodes'),
    );
    mock.timers.runAll();
    mock.timers.reset();
    assert.equal(await ofShutdown, '');
    answer(TOKEN);
    assert.deepEqual([await ofStart, await rest], [TOKEN, 'nodes']);
  });

  it('do not lack a token if the cluster has no VMs', async () => {
    delete process.env['PROXMOX_VE_API_TOKEN'];
    writeFileSync(file, 'context: work\ncontexts: { work: {} }\n');
    const { proxmoxToken } = await access(file, { ...config, proxmox: { ...config.proxmox, endpoint: '' } });
    assert.deepEqual([proxmoxToken, reports], ['', []]);
  });

  it('are refused if there are none', async () => {
    delete process.env['PROXMOX_VE_API_TOKEN'];
    await assert.rejects(access(), { exitCode: 2, message: /--talosconfig FILE/ });
  });
});

describe('the lease of a drained host', () => {
  function leaseAt(step: string) {
    const inProgress = ['w1', 'c1'].map((node) => ({ node, vm: '', step, evacuated: false, places: {} }));
    const times = { renewedAt: 0, acquiredAt: 0, seconds: 30, transitions: 0 };
    return fromLease(toLease({ holder: 'me', run: 'run', host: 'pve2', inProgress, ...times }, 'kube-system'));
  }

  it('blocks other commands', () => {
    assert.throws(() => refuseDrainedHost(leaseAt('shutdown')), /Next: npx prox-ops host resume pve2/);
  });
});

describe('the time that Proxmox gives a node to shut down', () => {
  function configWith(extension: string) {
    const file = new StackFile({ nodes: [], oneControlPlane: true });
    file.edit('siderolabs/drbd', `siderolabs/drbd, ${extension}`);
    file.edit('w1: {', 'w1: { startup: { downDelay: 60 },');
    return structuredClone(file.read().config);
  }
  const delays = (of: typeof config) => planCluster(of).nodes.map(({ startup }) => startup.downDelay);

  it('is ten minutes with a guest agent, unless the node has its own value', () => {
    assert.deepEqual(delays(configWith('siderolabs/qemu-guest-agent')), [600, 60, 600, 600, 600]);
  });

  it('is not set without a guest agent, because then Talos does not drain', () => {
    assert.deepEqual(delays(configWith('siderolabs/iscsi-tools')), [undefined, 60, undefined, undefined, undefined]);
  });
});

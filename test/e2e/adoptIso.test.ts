import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { editStack, generations, objectIds, registered, setKey, talosVersions } from '../support/engine-cluster';
import { isoLab, macFor } from '../support/handmade';
import { HandmadeLab, QUICK } from '../support/handmade-lab';
import { assertInvariants } from '../support/invariants';
import { assertNothingToDo } from '../support/public-lab';
import { atTerminal, type Reply } from '../support/terminal';
import { Transcript } from '../support/transcript';

const [CONTROL_PLANE, WORKER] = ['talos-k3f-9xq', 'talos-7hd-w2m'];

describe('a cluster that was installed from the ISO', function () {
  this.timeout(20 * 60_000);
  this.bail(true);
  let lab: HandmadeLab;

  const vm = (vmid: number) => lab.engine.lab.parts.proxmox.site.vms.find(vmid)?.config ?? assert.fail();
  const boots = () => [CONTROL_PLANE, WORKER].map((name) => lab.engine.lab.parts.talos.byNode(name)?.bootId);
  const worker = () => lab.spec.nodes[1] ?? assert.fail();
  const ask = async (kind: string, field: string) => {
    const at = ['-e', worker().address, '-n', worker().address];
    return (await lab.talosctl('get', kind, '-o', `jsonpath={.spec.${field}}`, ...at)).trim();
  };
  const whatItIs = async () => [
    await ask('platformmetadata', 'platform'),
    await ask('hostname', 'hostname'),
    await lab.nicNames(worker()),
    lab.engine.lab.parts.talos.byNode(WORKER)?.extensions,
  ];
  const AS_INSTALLED = ['metal', WORKER, ['ens18'], ['siderolabs/qemu-guest-agent']];

  const transcript = new Transcript('adoption');
  async function type(words: string, variables: object = {}, replies: Reply[] = []): Promise<void> {
    const { lab: site, environment, project } = lab.engine;
    const env = { ...site.processEnvironment(), ...environment, ...variables, npm_config_progress: 'false' };
    const finished = await atTerminal(`npx prox-ops ${words}`, { cwd: project, env }, replies);
    transcript.add(`$ npx prox-ops ${words}`, finished, project);
    // The transcript has the exit code of `inspect`, which changes nothing.
    if (words !== 'inspect') assert.equal(finished.code, 0, finished.output);
  }

  before(async () => {
    lab = await HandmadeLab.start(141, isoLab);
    lab.engine.lab.parts.proxmox.byHand.edit(102, { description: 'Has the Zigbee stick.' });
  });
  after(() => lab?.engine.close());

  it('is taken over without a restart', async () => {
    assert.deepEqual(await whatItIs(), AS_INSTALLED);
    const [before, found] = [boots(), { ...vm(102) }];
    const KUBECONFIG = join(lab.folder, 'kubeconfig');
    await lab.talosctl('kubeconfig', KUBECONFIG, '-n', lab.spec.nodes[0].address);
    await lab.engine.lab.monitor.adopting(async () => {
      const adopt = `adopt --image-factory ${lab.engine.lab.world.network.imageFactoryUrl}`;
      await type('inspect', { KUBECONFIG });
      for (const words of [`${adopt} --dry-run`, adopt, 'up']) await type(words);
    });
    assert.deepEqual(boots(), before);
    const { tags, description, startup } = vm(102);
    assert.deepEqual({ ...vm(102) }, { ...found, tags, description, startup });
    assert.match(`${tags} ${description}`, /worker.* Talos v1\.13\.7, .*\n+Has the Zigbee stick\.$/);
    assert.doesNotMatch(readFileSync(lab.engine.stackFile, 'utf8'), /prox-ops:adopted/);
  });

  it('has an empty plan, also after pulumi refresh', async () => {
    await assertNothingToDo(lab);
    const refreshed = await lab.engine.pulumi(['refresh', '--yes']);
    assert.equal(refreshed.code, 0, refreshed.output);
    await assertNothingToDo(lab);
    assert.doesNotMatch(await lab.proxOps(0, 'status'), /serial0|ipconfig/);
  });

  it('gets a patch release in place, and its machines stay what they are', async () => {
    const before = generations(lab.engine);
    setKey(lab.engine, 'rollout', { healthPasses: 1, watchTime: 0, firstWatchTime: 0 });
    await type(`release v1.13.8 --kubernetes ${lab.spec.kubernetes}`);
    await type('roll', {}, [[/Type 'yes': $/, 'yes']]);
    assert.deepEqual(talosVersions(lab.engine), { [CONTROL_PLANE]: 'v1.13.8', [WORKER]: 'v1.13.8' });
    assert.deepEqual(generations(lab.engine), before);
    assert.deepEqual(await whatItIs(), AS_INSTALLED);
    assert.match(`${vm(102)['ide2']} ${vm(102)['ipconfig0']}`, /iso.* undefined$/);
  });

  it('has printed what its transcript has', () => transcript.assertUnchanged());

  it('gets a setting and a patch release of Kubernetes without a restart', async () => {
    const before = boots();
    const patches = [{ machine: { sysctls: { 'vm.max_map_count': '262144' } } }];
    editStack(lab.engine, (file) => file.setIn(['config', 'prox-ops:talos', 'patches', 'worker'], patches));
    await lab.proxOps(0, 'release', 'v1.13.8', '--kubernetes', 'v1.35.3');
    await lab.proxOps(0, 'roll', '--yes', ...QUICK);
    assert.match((await lab.machine(worker())).configuration, /kubelet:v1\.35\.3[^]*max_map_count/);
    assert.deepEqual(boots(), before);
  });

  it('gets a new worker', async () => {
    const address = lab.engine.lab.world.network.map('10.20.67.9');
    const added = { role: 'worker', host: 'baldar', vmId: 109, address, mac: macFor(address) };
    editStack(lab.engine, (document, nodes) => document.setIn([...nodes, 'added'], added));
    await lab.proxOps(0, 'roll', '--yes', ...QUICK);
    assert.deepEqual(await registered(lab.engine), ['added', WORKER, CONTROL_PLANE]);
  });

  it('gets a new VM for the control plane that is the endpoint', async () => {
    const [before, objects] = [generations(lab.engine), await objectIds(lab.engine)];
    await lab.proxOps(0, 'roll', '--yes', '--replace', CONTROL_PLANE, ...QUICK);
    assert.notEqual(generations(lab.engine)['talos-cp'], before['talos-cp']);
    assert.deepEqual(await objectIds(lab.engine), objects);
    assert.deepEqual(await registered(lab.engine), ['added', WORKER, CONTROL_PLANE]);
  });

  it('gives a replaced worker a VM with the same name, and the same NIC', async () => {
    const before = generations(lab.engine);
    lab.watch();
    await lab.proxOps(0, 'roll', '--yes', '--replace', WORKER, ...QUICK);
    assert.notEqual(generations(lab.engine)['talos-w1'], before['talos-w1']);
    assert.deepEqual([vm(102)['name'], vm(102)['bios']], ['talos-w1', 'ovmf']);
    assert.deepEqual(await whatItIs(), ['nocloud', ...AS_INSTALLED.slice(1)]);
    await assertNothingToDo(lab);
    await assertInvariants(lab.engine);
  });
});

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HandmadeNode } from '../../lab/handmade/spec';
import { generations, objectIds, registered, setKey, talosVersions } from '../support/engine-cluster';
import { isoLab, macFor } from '../support/handmade';
import { useHandmade } from '../support/handmade-lab';
import { addSysctl, assertNothingToDo } from '../support/public-lab';
import { atTerminal, type Reply } from '../support/terminal';
import { Transcript } from '../support/transcript';

const [CONTROL_PLANE, WORKER] = ['talos-k3f-9xq', 'talos-7hd-w2m'];

describe('a cluster that was installed from the ISO', function () {
  this.bail(true);
  const lab = useHandmade(141, isoLab);

  const boots = () => [CONTROL_PLANE, WORKER].map((name) => lab.bootId(name));
  const controlPlane = () => lab.spec.nodes[0];
  const worker = () => lab.spec.nodes[1] ?? assert.fail();
  const ask = async ({ address }: HandmadeNode, kind: string, field: string) =>
    (await lab.talosctl('get', kind, '-o', `jsonpath={.spec.${field}}`, '-e', address, '-n', address)).trim();
  const installerOf = async (node: HandmadeNode) =>
    /(\w+)-installer/.exec((await lab.machine(node)).configuration)?.[1];

  /** Its platform and its installer are as given, and the rest is as it was installed. */
  async function assertMachine(node: HandmadeNode, platform: string): Promise<void> {
    assert.deepEqual([await ask(node, 'platformmetadata', 'platform'), await installerOf(node)], [platform, platform]);
    assert.deepEqual([await ask(node, 'hostname', 'hostname'), await lab.nicNames(node)], [node.name, ['ens18']]);
    assert.deepEqual(lab.engine.lab.parts.talos.byNode(node.name)?.extensions, ['siderolabs/qemu-guest-agent']);
  }

  const transcript = new Transcript('adoption');
  async function type(words: string, variables: object = {}, replies: Reply[] = []): Promise<void> {
    const { lab: site, environment, project } = lab.engine;
    const env = { ...site.processEnvironment(), ...environment, ...variables, npm_config_progress: 'false' };
    const finished = await atTerminal(`npx prox-ops ${words}`, { cwd: project, env }, replies);
    transcript.add(`$ npx prox-ops ${words}`, finished, project);
    // The transcript has the exit code of `inspect`, which changes nothing.
    if (words !== 'inspect') assert.equal(finished.code, 0, finished.output);
  }

  before(() => lab.engine.lab.parts.proxmox.byHand.edit(102, { description: 'Has the Zigbee stick.' }));

  it('is taken over without a restart', async () => {
    await assertMachine(worker(), 'metal');
    const [before, found] = [boots(), { ...lab.vm(102) }];
    const KUBECONFIG = join(lab.folder, 'kubeconfig');
    await lab.talosctl('kubeconfig', KUBECONFIG, '-n', lab.spec.nodes[0].address);
    await lab.engine.lab.monitor.adopting(async () => {
      const adopt = `adopt --image-factory ${lab.engine.lab.world.network.imageFactoryUrl}`;
      await type('inspect', { KUBECONFIG });
      const files = readdirSync(lab.engine.project);
      await type(`${adopt} --dry-run`, { PULUMI_BACKEND_URL: undefined, PULUMI_CONFIG_PASSPHRASE_FILE: undefined });
      assert.deepEqual(readdirSync(lab.engine.project), files);
      for (const words of [adopt, 'up']) await type(words);
    });
    assert.deepEqual(boots(), before);
    const { tags, description, startup } = lab.vm(102);
    assert.deepEqual({ ...lab.vm(102) }, { ...found, tags, description, startup });
    assert.match(`${tags} ${description}`, /worker.* Talos v1\.13\.7, .*\n+Has the Zigbee stick\.$/);
    assert.doesNotMatch(readFileSync(lab.engine.stackFile, 'utf8'), /prox-ops:adopted/);
  });

  it('has an empty plan after pulumi refresh', async () => {
    await lab.engine.pulumiSucceeds('refresh', '--yes');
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
    await assertMachine(worker(), 'metal');
    assert.match(`${lab.vm(102)['ide2']} ${lab.vm(102)['ipconfig0']}`, /iso.* undefined$/);
  });

  it('has printed what its transcript has', () => transcript.assertUnchanged());

  it('gets a setting, a patch release of Kubernetes and a new worker, and restarts nothing', async () => {
    const before = boots();
    const address = lab.engine.lab.world.network.map('10.20.67.9');
    addSysctl(lab, 'worker');
    setKey(lab.engine, `nodes.${WORKER}.labels`, { zigbee: 'stick' });
    setKey(lab.engine, 'nodes.added', { role: 'worker', host: 'baldar', vmId: 109, address, mac: macFor(address) });
    await lab.proxOps(0, 'release', 'v1.13.8', '--kubernetes', 'v1.35.3');
    const output = await lab.proxOps(0, 'roll', '--yes');
    assert.match(output, /configuration of added, compared with talos-7hd-w2m:\s+machine.nodeLabels.zigbee: stick/);
    assert.match((await lab.machine(worker())).configuration, /kubelet:v1\.35\.3[^]*max_map_count/);
    assert.deepEqual([boots(), await installerOf(worker())], [before, 'metal']);
    assert.deepEqual(await registered(lab.engine), ['added', WORKER, CONTROL_PLANE]);
  });

  it('gives the control plane that is the endpoint a clone with the same name, NIC and objects', async () => {
    const [before, objects] = [generations(lab.engine), await objectIds(lab.engine)];
    await lab.proxOps(0, 'roll', '--yes', '--replace', CONTROL_PLANE);
    assert.notEqual(generations(lab.engine)['talos-cp'], before['talos-cp']);
    assert.deepEqual(await objectIds(lab.engine), objects);
    assert.deepEqual(await registered(lab.engine), ['added', WORKER, CONTROL_PLANE]);
    assert.deepEqual([lab.vm(101)['name'], lab.vm(101)['bios']], ['talos-cp', 'ovmf']);
    await assertMachine(controlPlane(), 'nocloud');
    assert.equal(readFileSync(lab.engine.stackFile, 'utf8').match(/platform: metal/g)?.length, 1);
    await assertNothingToDo(lab);
  });
});

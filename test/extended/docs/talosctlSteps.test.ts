import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import semver from 'semver';
import { parse } from 'yaml';
import { pins } from '../../../config/shapes/pins';
import { newStackText } from '../../../driver/features/init/stackText';
import { ensureTools, runProgram } from '../../../tools/index';
import { MachineConfigs } from '../../support/machine-config';
import { pages, readPage, section } from '../../support/manual';
import { configIn } from '../../support/typed-stacks';
import { script, temporaryFolder } from '../../tools/fakes';

const NOT_REGISTERED = /not registered/;

/** As `prox-ops init` writes it for one host. */
function firstStack() {
  const storages = [{ name: 'local' }, { name: 'local-lvm' }];
  const host = { name: 'pve', memory: 65536, cores: 16, bridges: ['vmbr0'], storages, pci: [] };
  const sizes = { disk: 50, controlPlaneCores: 2, workerCores: 2, workerMemory: 4096 };
  const facts = {
    ...{ name: 'home', endpoint: 'https://192.0.2.2:8006', cni: 'flannel', usedIds: new Set() },
    ...{ nameservers: ['192.0.2.1'], firstAddress: '192.0.2.9', release: pins().release },
    network: { bridge: 'vmbr0', subnet: '192.0.2.0/24', gateway: '192.0.2.1' },
    storages: { hosts: [host], disks: 'local-lvm', images: 'local' },
    placement: { controlPlanes: ['pve'], workers: ['pve'], ...sizes },
  };
  return configIn(newStackText(facts as unknown as Parameters<typeof newStackText>[0]));
}

function found(page: string, title: string, pattern: RegExp): string {
  const [, text] = pattern.exec(section(page, title)) ?? [];
  assert.ok(text !== undefined, `${title} has nothing like ${String(pattern)}`);
  return text;
}

describe("the runbooks' steps with talosctl, on the cluster that init proposes", function () {
  this.timeout(120_000);
  const folder = temporaryFolder();
  const quota = () => found('outages.md', 'etcd is full', /```text\n(.*)\n```/);
  let talosctl: string;
  let controlPlane: string;

  before(async () => {
    ({ talosctl } = await ensureTools(['talosctl']));
    controlPlane = await (await MachineConfigs.create()).of(firstStack(), 'home-ctrl-1');
  });

  /** `talosctl patch machineconfig` and `rotate-ca` read the node's configuration with the same code. */
  function patched(configuration: string, patch: string) {
    const file = join(folder.path, 'machine.yaml');
    writeFileSync(file, configuration);
    return runProgram(talosctl, ['machineconfig', 'patch', file, '--patch', patch]);
  }

  it('fail with an older talosctl in the way that the manual quotes', async () => {
    const { code, stderr } = await patched(controlPlane, quota());
    if (semver.minor(pins().tools['talosctl']!) >= semver.minor(pins().release.talos)) assert.equal(code, 0, stderr);
    else assert.match(stderr, NOT_REGISTERED);
    assert.match(section('outages.md', 'Get the talosctl of your nodes'), NOT_REGISTERED);
  });

  it("say how to get the nodes' version, before the first step that needs it", () => {
    const sections = pages().flatMap((page) => readPage(page).split(/^(?=## )/m));
    const step = /talosctl[^`]* (patch machineconfig|rotate-ca --)/;
    const needing = sections.filter((text) => step.test(text));
    assert.ok(needing.length >= 2);
    for (const text of needing) assert.match(text.slice(0, text.search(step)), /#get-the-talosctl-of-your-nodes\)/);
  });

  for (const [machine, file] of [
    ['Linux x86_64', 'linux-amd64'],
    ['Linux aarch64', 'linux-arm64'],
    ['Darwin arm64', 'darwin-arm64'],
  ])
    it(`put that version in front of ours on ${machine}`, async () => {
      const bin = join(folder.path, 'bin');
      script(bin, 'uname', `echo ${machine}`);
      script(bin, 'talosctl', 'echo ours');
      // The program that it saves prints its own address.
      script(bin, 'curl', 'printf "#!/bin/sh\\necho %s\\n" "$4" > "$3"');
      const { talos } = firstStack().releases['a']!;
      const lines = found('outages.md', 'Get the talosctl of your nodes', /```shell\n([^]*?)```/);
      const env = { PATH: `${bin}:/usr/bin:/bin`, TALOS: talos, TMPDIR: folder.path };
      const { stdout } = await runProgram('sh', ['-ec', `${lines}talosctl`], { env });
      assert.equal(stdout, `https://github.com/siderolabs/talos/releases/download/${talos}/talosctl-${file}\n`);
    });

  it('have a patch for the quota that fits the form of its configuration', async () => {
    const { code, stdout, stderr } = await patched(controlPlane, quota());
    assert.equal(code, 0, stderr);
    const [member = ''] = stdout.split(/^---$/m).filter((text) => text.includes('kind: EtcdMemberConfig'));
    assert.equal(parse(member).extraArgs['quota-backend-bytes'], '4294967296');
  });

  it('have patches that fit an earlier contract', async () => {
    const stack = firstStack();
    const earlier = { ...stack, talos: { ...stack.talos, contract: 'v1.13' as const } };
    const [main = ''] = (await (await MachineConfigs.create()).of(earlier, 'home-ctrl-1')).split(/^---$/m);
    const earlierQuota = found('outages.md', 'etcd is full', /the patch is `(.*)`/);
    const apply = async (text: string, patch: string) => {
      const { code, stdout, stderr } = await patched(text, patch);
      assert.equal(code, 0, stderr);
      return stdout;
    };
    const clusterOf = (text: string) =>
      (parse(text) as { cluster: { etcd: { extraArgs?: object }; ca: { crt: string }; acceptedCAs?: unknown } })
        .cluster;
    assert.deepEqual(clusterOf(await apply(main, earlierQuota)).etcd.extraArgs, {
      'quota-backend-bytes': '4294967296',
    });
    const rotating = await apply(main, JSON.stringify({ cluster: { acceptedCAs: [{ crt: clusterOf(main).ca.crt }] } }));
    const removal = found('state.md', 'After a leak', /patch machineconfig --patch '(.*)'/);
    assert.ok(clusterOf(rotating).acceptedCAs);
    assert.equal(clusterOf(await apply(rotating, removal)).acceptedCAs, undefined);
  });
});

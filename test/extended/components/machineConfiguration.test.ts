import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { validate } from '../../../config/validate';
import { MachineConfigs } from '../../support/machine-config';
import { kindsOfNodes, SHIPPED, shippedStack, TALOS_RELEASES } from '../../support/shipped-stacks';
import { rawStack, REPOSITORY } from '../../support/stack-files';
import { configuration, Recording, VALIDATION } from '../../components/support/recording';
import { twoHosts } from '../../support/two-hosts';

describe('machine configurations, rendered and validated by talosctl', () => {
  let machines: MachineConfigs;

  before(async () => {
    machines = await MachineConfigs.create();
  });

  for (const file of Object.keys(SHIPPED))
    for (const talos of TALOS_RELEASES)
      it(`are valid for Talos ${talos} in ${file}`, async () => {
        const config = shippedStack(file, talos);
        for (const name of kindsOfNodes(config)) assert.match(await machines.of(config, name), /kind: HostnameConfig/);
      });

  it('end the program with their error if Talos refuses them', async () => {
    const program = ['--require', 'tsx/cjs', join(__dirname, '../../components/support/refusedConfiguration.ts')];
    await assert.rejects(promisify(execFile)(process.execPath, program, { timeout: 90_000, killSignal: 'SIGKILL' }), {
      code: 1,
      stdout: /Talos refuses the machine configuration of k8s-work-1/,
    });
  });

  describe('of a cluster at home', () => {
    const home = (change: object = {}) => {
      const raw = rawStack(join(REPOSITORY, 'test/fixtures/valid/home.yaml'));
      return validate({ ...raw, cluster: { ...(raw.cluster as object), ...change } });
    };

    it('load NVIDIA modules only with an NVIDIA driver', async () => {
      assert.doesNotMatch(await machines.of(home(), 'home-2'), /nvidia/);
      assert.match(await machines.of(shippedStack('Pulumi.prod.yaml', 'v1.13.10'), 'k8s-work-4'), /name: nvidia/);
    });

    it('give taints to the kubelet of a worker, because Kubernetes refuses them from Talos', async () => {
      const config = home();
      for (const node of Object.values(config.nodes)) node.taints = { gpu: 'true:NoSchedule' };
      const worker = await machines.of(config, 'home-2');
      assert.match(worker, /registerWithTaints:\n +- effect: NoSchedule\n +key: gpu\n +value: "true"/);
      assert.doesNotMatch(worker, /^ +nodeTaints/m);
      assert.match(await machines.of(config, 'home-1'), /^ +nodeTaints/m);
    });

    it('are valid without a VIP, with an MTU and a volume on the second data disk', async () => {
      const match = "disk.symlinks.exists(link, link.endsWith('_data2') || link.endsWith('-scsi2'))";
      const volume = {
        apiVersion: 'v1alpha1',
        kind: 'UserVolumeConfig',
        name: 'bulk',
        provisioning: { diskSelector: { match }, minSize: '1GB' },
      };
      const config = validate(
        twoHosts({ 'cluster.vip': undefined, 'cluster.mtu': 1400, 'nodes.ctrl-1.patches': [volume] }),
      );
      assert.match(await machines.of(config, 'ctrl-1'), /mtu: 1400[^]*endpoint: https:\/\/10\.0\.0\.1:6443[^]*_data2/);
    });

    it('have IPv6 next to IPv4 addresses', async () => {
      const text = await machines.of(home(), 'home-1');
      for (const part of [
        /addresses:\n +- 192\.168\.1\.11\/24\n +- fd00:1::192:168:1:11\/64/,
        /validSubnets:\n +- 192\.168\.1\.0\/24\n +- fd00:1::\/64/,
        /podSubnets:\n +- 10\.42\.0\.0\/16\n +- fd00:42::\/56/,
        /serviceSubnets:\n +- 10\.43\.0\.0\/16\n +- fd00:43::\/112/,
      ])
        assert.match(text, part);
    });

    it('have only IPv6 addresses in an IPv6 cluster', async () => {
      const config = validate(rawStack(join(REPOSITORY, 'test/fixtures/valid/ipv6.yaml')));
      const text = await machines.of(config, 'six-1');
      for (const part of [
        /endpoint: https:\/\/\[fd00:1::9\]:6443/,
        /addresses:\n +- fd00:1::11\/64/,
        /network: ::\/0\n +gateway: fe80::1/,
        /vip:\n +ip: fd00:1::9/,
        /advertisedSubnets:\n +- fd00:1::\/64/,
      ])
        assert.match(text, part);
      assert.doesNotMatch(text, /\d\.\d+\.\d+\.\d+\//);
    });

    it('leave the address of the first NIC to DHCP', async () => {
      const config = home();
      config.cluster.dhcp = true;
      const text = await machines.of(config, 'home-1');
      assert.match(text, /dhcp: true/);
      assert.doesNotMatch(text, /192\.168\.1\.11|network: 0\.0\.0\.0/);
    });

    it('let control planes run pods if the stack file says so, or if there is no worker', async () => {
      const allows = /allowSchedulingOnControlPlanes: true/;
      assert.match(await machines.of(home(), 'home-1'), allows);
      const byDefault = home({ allowSchedulingOnControlPlanes: undefined });
      assert.doesNotMatch(await machines.of(byDefault, 'home-1'), allows);
      const { 'home-1': only } = byDefault.nodes;
      assert.ok(only);
      assert.match(await machines.of({ ...byDefault, nodes: { 'home-1': only } }, 'home-1'), allows);
    });
  });

  for (const contract of ['v1.11', 'v1.13'] as const)
    it(`of contract ${contract} differ only in the installer image after an upgrade of Talos`, async () => {
      const render = async (talos: string) => {
        const text = await machines.of(shippedStack('Pulumi.prod.yaml', talos, contract), 'k8s-ctrl-1');
        assert.equal(text.split(`schematic:${talos}`).length, 2);
        return text.replace(`schematic:${talos}`, '');
      };
      const [first, ...later] = await Promise.all(TALOS_RELEASES.map(render));
      for (const text of later) assert.equal(text, first);
    });
});

describe('the validation of machine configurations', () => {
  let recording: Recording;

  const allDifferent = () =>
    configuration((raw) => {
      for (const [name, node] of Object.entries<{ labels?: object }>(raw.nodes)) node.labels = { name };
    });

  before(async () => {
    recording = await Recording.of(allDifferent());
  });

  it('keeps every VM waiting, however long it takes', async () => {
    const { created } = await Recording.of(allDifferent(), undefined, { slowValidation: true });
    const order = created.filter((name) => name === 'validation' || name.endsWith('-vm'));
    assert.deepEqual([order[0], order.length], ['validation', 2 * 15]);
  });

  it('runs once for nodes that differ only in name, MAC and address', async () => {
    const count = async (more: number): Promise<number> => {
      const config = configuration(({ nodes, proxmox }) => {
        for (let index = 1; index <= more; index++) {
          const place = { vmId: 20_000 + index, host: proxmox.hosts[0].name, address: `10.20.67.${index + 30}` };
          nodes[`small-${index}`] = { role: 'worker', ...place, hardware: { cores: 1, memory: 2048, dataDisk: 0 } };
        }
      });
      return (await Recording.of(config)).calls.filter(({ token }) => token === VALIDATION).length;
    };
    assert.equal(await count(5), await count(1));
  });

  it('reads standard input, and ends before the node gets a VM', () => {
    const validations = recording.calls.filter(({ token }) => token === VALIDATION);
    assert.equal(validations.length, 15);
    assert.match(validations[0]?.inputs.command, /validate --mode cloud --config \/dev\/stdin$/);
    assert.match(validations[0]?.inputs.stdin, /^version: v1alpha1\n/);
    const order = recording.created.filter((name) => name === 'validation' || name.endsWith('-vm'));
    const before = (vm: number) => order.slice(0, vm).filter((name) => name === 'validation').length;
    for (const [vm, name] of order.entries()) if (name !== 'validation') assert.ok(2 * before(vm) > vm, name);
  });

  it('runs at most once per core at the same time, because each needs 60 MB of memory', () => {
    let [running, most] = [0, 0];
    for (const name of recording.created) {
      if (name === 'validating') running += 1;
      if (name === 'validation') running -= 1;
      most = Math.max(most, running);
    }
    assert.equal(most, Math.min(15, availableParallelism()));
  });
});

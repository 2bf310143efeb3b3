import assert from 'node:assert/strict';
import type { V1NodeList, V1PodList } from '@kubernetes/client-node';
import { clientOf } from '../../../lab/cli/context';
import { type ReservedLease, reservedLeases } from '../../../lab/real/dhcp-server';
import { NEWEST as NEW, PREVIOUS as OLD } from '../../../lab/real/site';
import { eventually, MINUTE, RealLab } from '../harness';

const WORKERS = ['lab-work-1', 'lab-work-2', 'lab-work-3'];
const NODES = ['lab-ctrl-1', ...WORKERS];
/** One that a network namespace has for itself. */
const SYSCTL = 'net.core.somaxconn';
const LEASES = reservedLeases().slice(60);

/** Each test continues with the cluster of the one before it. */
describe('real Talos nodes that get their addresses from DHCP', function () {
  this.timeout(25 * MINUTE);
  this.bail(true);
  let lab: RealLab;

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    lab = await RealLab.startWith(OLD, 'test-dhcp', 1, 3);
    lab.set('roles.worker.memory', 8192);
    lab.set('cluster.dhcp', true);
    for (const [index, name] of NODES.entries())
      for (const key of ['address', 'mac'] as const) lab.set(`nodes.${name}.${key}`, LEASES[index]![key]);
  });
  after(() => lab?.close());

  async function assertNodesRun(releases: (name: string) => { talos: string; kubernetes: string }): Promise<void> {
    const found = (await lab.get<V1NodeList>('nodes')).items.map(({ metadata, spec, status }) => [
      metadata?.name,
      status?.addresses?.find(({ type }) => type === 'InternalIP')?.address,
      status?.conditions?.find(({ type }) => type === 'Ready')?.status,
      spec?.unschedulable,
      status?.nodeInfo?.osImage,
      status?.nodeInfo?.kubeletVersion,
    ]);
    const wanted = NODES.map((name, index) => {
      const { talos, kubernetes } = releases(name);
      return [name, LEASES[index]!.address, 'True', undefined, `Talos (${talos})`, kubernetes];
    });
    assert.deepEqual(found, wanted);
  }

  const bootIds = async () => (await lab.get<V1NodeList>('nodes')).items.map(({ status }) => status?.nodeInfo?.bootID);

  it('are built, and find their lease again after a reboot', async () => {
    await lab.proxOps('up');
    await lab.succeeds('monitor', '--wait');
    const before = await bootIds();
    await lab.proxOps('reboot', 'lab-work-3', '--yes');
    assert.notEqual((await bootIds())[3], before[3]);
    await assertNodesRun(() => OLD);
  });

  it('are not changed while two have swapped their leases, and are healthy after the advice', async () => {
    const control = clientOf(lab.target);
    const reserve = (leases: ReservedLease[]) => control.ask('POST', '/leases', { leases });
    const onHost = (host: string, command: string) =>
      control.ask('POST', '/console', { host, words: command.split(' ') });
    const [, one, other] = LEASES as [ReservedLease, ReservedLease, ReservedLease];
    await lab.proxOps('talosconfig', 'talosconfig');
    const sysctlAt = async (address: string) => {
      const target = ['--talosconfig', 'talosconfig', '-e', address, '-n', address];
      return (await lab.succeeds('run', 'talosctl', ...target, 'get', 'machineconfig', '-o', 'yaml')).includes(SYSCTL);
    };

    await reserve([
      { ...one, address: other.address },
      { ...other, address: one.address },
    ]);
    const swapped = (await lab.machines()).filter(({ address }) => [one.address, other.address].includes(address));
    await Promise.all(swapped.map(({ host, vmid }) => onHost(host, `qm reboot ${vmid}`)));
    const cause = `lab-work-1 has the address ${other.address} instead of ${one.address}, which lab-work-2 has now.`;
    const says = (output: string): boolean => output.replaceAll(/\s+/g, ' ').includes(cause);
    await eventually(async () => {
      const { items } = await lab.get<V1NodeList>('nodes');
      const found = items.slice(1, 3).map(({ status }) => status?.addresses?.[0]?.address);
      assert.deepEqual(found, [other.address, one.address]);
    });

    const before = await bootIds();
    lab.set('nodes.lab-work-1.patches', [{ machine: { sysctls: { [SYSCTL]: '1000' } } }]);
    for (const command of ['roll --yes', 'reboot lab-work-1 --yes']) {
      const { code, output } = await lab.command('run', 'prox-ops', ...command.split(' '));
      assert.ok(code === 2 && says(output), `${command}: ${code}\n${output}`);
    }
    const direct = await lab.command('run', 'pulumi', 'up', '--stack', 'lab', '--yes', '--skip-preview');
    assert.notEqual(direct.code, 0, direct.output);
    assert.match(direct.output, /Another machine has the address of lab-work-1/);
    assert.deepEqual(
      [await bootIds(), await sysctlAt(one.address), await sysctlAt(other.address)],
      [before, false, false],
    );

    const { output: advice } = await lab.command('run', 'prox-ops', 'status');
    assert.ok(says(advice), advice);
    const reservations = [...advice.matchAll(/(\S+)\s+for\s+the\s+MAC\s+address\s+(\S+)/g)];
    await reserve(reservations.map(([, address, mac]) => ({ address: address!, mac: mac! })));
    for (const [, host, command] of advice.matchAll(/run\s+on\s+(\S+):\s+(qm .+)/g)) await onHost(host!, command!);
    await eventually(() => assertNodesRun(() => OLD));
    await eventually(() => lab.proxOps('health'), 15);
    await lab.proxOps('roll', '--yes');
    assert.deepEqual([await sysctlAt(one.address), await sysctlAt(other.address)], [true, false]);
  });

  it('get a minor release of Kubernetes in place, without a restart', async () => {
    const before = await bootIds();
    await lab.proxOps('release', OLD.talos, '--kubernetes', NEW.kubernetes);
    const { replaced, requests } = await lab.watching(() => lab.proxOps('roll', '--yes', '--strategy', 'in-place'));
    assert.deepEqual([replaced, await bootIds()], [[], before]);
    assert.equal(requests.counts.service.failed, 0);
    await assertNodesRun(() => ({ ...OLD, kubernetes: NEW.kubernetes }));
    const { items } = await lab.get<V1PodList>('pods', '-n', 'kube-system');
    const images = items.flatMap(({ spec }) => spec?.containers[0]?.image?.match(/kube-[\w-]+:.*/) ?? []);
    assert.deepEqual(
      [...new Set(images)].sort(),
      ['apiserver', 'controller-manager', 'proxy', 'scheduler'].map((name) => `kube-${name}:${NEW.kubernetes}`),
    );
  });

  it('get two new workers at the same time', async () => {
    const options = ['--parallel', '2', '--strategy', 'replace', '--role', 'worker'];
    await lab.proxOps('release', NEW.talos, '--kubernetes', NEW.kubernetes);
    const plan = await lab.proxOps('plan', '--json', ...options);
    const { batches } = JSON.parse(plan) as { batches: { nodes: string[] }[] };
    assert.deepEqual(batches.map(({ nodes }) => nodes.length).sort(), [1, 2], plan);
    const { replaced, requests } = await lab.watching(() => lab.proxOps('roll', '--yes', ...options));
    assert.deepEqual(replaced, WORKERS);
    assert.equal(requests.counts.service.failed, 0);
    await assertNodesRun((name) => (WORKERS.includes(name) ? NEW : { ...OLD, kubernetes: NEW.kubernetes }));
  });

  it('are destroyed in the middle of an upgrade', async () => {
    await lab.proxOps('destroy', '--yes');
    assert.deepEqual(await lab.machines(), []);
  });
});

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { V1ConfigMap, V1NodeList } from '@kubernetes/client-node';
import { isSeq, parseDocument } from 'yaml';
import { clientOf } from '../../../lab/cli/context';
import { installTalos } from '../../../lab/handmade/cluster';
import type { HandmadeNode, HandmadeSpec } from '../../../lab/handmade/spec';
import { GATEWAY, NEWEST, PREVIOUS } from '../../../lab/real/site';
import { labPatches, talosDocument } from '../../../lab/real/stack-patches';
import { LabNetwork } from '../../../lab/world/network';
import { hostname } from '../../support/handmade';
import { surprises, type Machine, type PlanOutput } from '../../support/unnamed-changes';
import { eventually, MINUTE, RealLab, shellOn } from '../harness';

const [OLD, NEW] = [{ ...NEWEST, kubernetes: PREVIOUS.kubernetes }, NEWEST];
const VIP = '192.168.77.50';

function node(name: string, role: HandmadeNode['role'], last: number, ...more: object[]): HandmadeNode {
  const address = `192.168.77.${last}`;
  const options = {
    ...{ cpu: 'host', cores: '2', memory: '4096', scsihw: 'virtio-scsi-single', ostype: 'l26' },
    scsi0: 'local-lvm:0,cache=writethrough,iothread=1',
    net0: `virtio=BC:24:11:00:00:${last},bridge=vmbr0`,
    ide2: 'local-lvm:cloudinit',
    ipconfig0: `ip=${address}/24,gw=${GATEWAY}`,
  };
  const own = [
    talosDocument('LinkConfig', {
      name: 'eth0',
      addresses: [{ address: `${address}/24` }],
      routes: [{ gateway: GATEWAY }],
    }),
    talosDocument('ResolverConfig', { nameservers: [{ address: GATEWAY }] }),
    talosDocument('KubeletConfig', { config: { maxPods: 77 } }),
  ];
  return {
    name,
    role,
    vmid: 100 + last,
    host: 'baldar',
    address,
    extensions: [],
    options,
    patches: [hostname(name), ...labPatches(), ...own, ...more],
  };
}

const VMS = [
  node('ctrl', 'controlplane', 51, talosDocument('Layer2VIPConfig', { name: VIP, link: 'eth0' })),
  node('work', 'worker', 52),
] as const;
const WITHOUT_VM: HandmadeNode = {
  ...node('nuc', 'worker', 53),
  ...{ vmid: 1, host: '', options: {} },
  metal: { uuid: '4c4c4544-0000-4000-8000-000000000053', mac: '02:00:00:00:00:53', gateway: GATEWAY, prefix: 24 },
};
const SPEC: HandmadeSpec = {
  ...{ clusterName: 'byhand', endpoint: `https://${VIP}:6443`, ...OLD },
  nodes: [...VMS, WITHOUT_VM],
};

interface AuditEvent {
  stage: string;
  verb: string;
  requestURI: string;
  user: { username: string };
}

describe('a cluster of real nodes that was made with talosctl', function () {
  this.timeout(15 * MINUTE);
  this.bail(true);
  let lab: RealLab;
  let talosconfig: string;

  const talosctl = (...args: string[]): Promise<string> => lab.succeeds('run', 'talosctl', ...args);

  async function machine({ vmid, address, metal }: HandmadeNode): Promise<Machine> {
    const target = ['--talosconfig', talosconfig, '-n', address];
    return {
      vm: metal ? {} : await clientOf(lab.target).ask('POST', '/vm', { vmid }),
      configuration: await talosctl('get', 'machineconfig', 'v1alpha1', '-o', 'json', ...target),
    };
  }

  function clusterPatches(): object[] {
    const file = parseDocument(readFileSync(join(lab.target.directory.project, 'Pulumi.lab.yaml'), 'utf8'));
    const patches = file.getIn(['config', 'prox-ops:talos', 'patches', 'cluster']);
    return isSeq(patches) ? (patches.toJSON() as object[]) : [];
  }

  /** The administrator's requests to the API server so far. */
  async function audited(): Promise<string[]> {
    const target = ['--talosconfig', talosconfig, '-n', VMS[0].address];
    const lines = (await talosctl('read', '/var/log/audit/kube/kube-apiserver.log', ...target)).split('\n');
    // The last line may be half written.
    return lines
      .slice(0, -1)
      .map((line) => JSON.parse(line) as AuditEvent)
      .filter(({ stage, user }) => stage === 'ResponseComplete' && user.username === 'admin')
      .map(({ verb, requestURI }) => `${verb} ${requestURI}`);
  }

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    lab = await RealLab.empty('test-adopt', PREVIOUS);
    const { kubernetes, kubeconfig } = lab.target.directory;
    await clientOf(lab.target).ask('POST', '/handmade', { spec: SPEC });
    talosconfig = await installTalos(talosctl, SPEC, join(kubernetes, 'home'));
    await talosctl('kubeconfig', kubeconfig, '--force', '--talosconfig', talosconfig, '-n', SPEC.nodes[0].address);
    await eventually(
      () => lab.kubectl('wait', '--for=condition=Ready', 'node/ctrl', 'node/work', 'node/nuc', '--timeout=60s'),
      100,
    );
    await lab.kubectl('create', 'configmap', 'photos', '--from-literal=since=talosctl');
    await lab.apply(shellOn('nuc', 'album', 'sleep 100000'));
    await lab.kubectl('wait', '--for=condition=Available', 'deployment/album', '--timeout=300s');
  });
  after(() => lab?.close());

  it('is inspected with requests that store nothing', async () => {
    const machines = await Promise.all(SPEC.nodes.map(machine));
    const { length } = await audited();
    const output = await lab.proxOps('inspect', '--talosconfig', talosconfig);
    assert.match(output, /Until nuc is back.*\n +! Deployment default\/album/);
    const requests = (await audited()).slice(length);
    assert.ok(
      requests.some((one) => one.startsWith('list /api/v1/nodes')),
      requests.join('\n'),
    );
    assert.ok(requests.some((one) => one.includes('/eviction')));
    assert.deepEqual(
      requests.filter((one) => !/^(get|list) |^create \S+\?dryRun=All$/.test(one)),
      [],
    );
    assert.ok(JSON.stringify(await Promise.all(SPEC.nodes.map(machine))) === JSON.stringify(machines));
  });

  it('is adopted without a change of a VM or a machine configuration, except for tags, notes and the order of starts', async () => {
    const unmarked = async (one: HandmadeNode) => {
      const { vm, configuration } = await machine(one);
      return { vm: { ...vm, tags: '', description: '', startup: '' }, configuration };
    };
    const before = await Promise.all(SPEC.nodes.map(unmarked));
    const factory = new LabNetwork(20).imageFactoryUrl;
    await lab.proxOps('adopt', '--talosconfig', talosconfig, '--image-factory', factory, '--metal', 'nuc');
    await lab.proxOps('up', '--yes');
    for (const [index, after] of (await Promise.all(SPEC.nodes.map(unmarked))).entries()) {
      assert.deepEqual(after.vm, before[index]?.vm);
      // Not assert.equal, which would print the secrets.
      assert.ok(after.configuration === before[index]?.configuration);
    }
  });

  /** Rolls, and checks that no machine got a change that the plan did not name. @returns the output, and the nodes with a new VM. */
  async function roll(...options: string[]) {
    const plan = JSON.parse(await lab.proxOps('plan', '--json', ...options)) as PlanOutput;
    const before = await Promise.all(SPEC.nodes.map(async (one) => [one, await machine(one)] as const));
    const generations = (await lab.machines()).map(({ generation }) => generation);
    const output = await lab.proxOps('roll', '--yes', ...options);
    for (const [one, was] of before) assert.deepEqual(surprises(one.name, was, await machine(one), plan), []);
    const created = (await lab.machines()).filter(({ generation }) => !generations.includes(generation));
    return { output, replaced: created.map(({ node }) => node).sort() };
  }

  async function assertNodesRun(talos: string, kubernetes: string): Promise<void> {
    const { items } = await lab.get<V1NodeList>('nodes');
    assert.deepEqual(
      items.map(({ status }) => [
        status?.nodeInfo?.osImage,
        status?.nodeInfo?.kubeletVersion,
        status?.capacity?.['pods'],
      ]),
      SPEC.nodes.map(() => [`Talos (${talos})`, kubernetes, '77']),
    );
    assert.deepEqual((await lab.get<V1ConfigMap>('configmap', 'photos')).data, { since: 'talosctl' });
  }

  it('gets a setting without a restart', async () => {
    const read = (file: string) =>
      Promise.all(SPEC.nodes.map(({ address }) => talosctl('read', file, '--talosconfig', talosconfig, '-n', address)));
    const pods = () => lab.kubectl('get', 'pods', '-l', 'app=album', '-o', 'jsonpath={..containerID}');
    const before = await pods();
    lab.set('rollout', undefined);
    const setting = talosDocument('SysctlConfig', { params: { 'net.ipv4.tcp_keepalive_time': '601' } });
    lab.set('talos.patches.cluster', [...clusterPatches(), setting]);
    assert.deepEqual((await roll()).replaced, []);
    const values = await read('/proc/sys/net/ipv4/tcp_keepalive_time');
    assert.deepEqual(values.map(Number), [601, 601, 601]);
    assert.equal(await pods(), before);
  });

  it('gets a new image in place, on its VMs and on the node without one', async () => {
    lab.set('talos.extensions.standard', ['siderolabs/iscsi-tools']);
    const { output, replaced } = await roll('--strategy', 'in-place');
    assert.match(output, /installing \S+\/metal-installer\//);
    assert.deepEqual(replaced, []);
    await assertNodesRun(NEW.talos, OLD.kubernetes);
  });

  it('gets a minor release of Kubernetes: with a new VM for the worker, and in place on the only control plane', async () => {
    await lab.proxOps('release', NEW.talos, '--kubernetes', NEW.kubernetes);
    assert.deepEqual((await roll()).replaced, ['work']);
    await assertNodesRun(NEW.talos, NEW.kubernetes);
  });
});

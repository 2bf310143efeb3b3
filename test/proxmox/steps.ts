import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { readFirewall } from '@prox-ops/operations/clients/proxmox/firewall';
import { sizeIn, tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { guestPath, readConfig, readGuestStatus } from '@prox-ops/operations/clients/proxmox/reads';
import { fileIn, holderId } from '@prox-ops/operations/dataDisk/holder';
import { AWAITS_DISK } from '@prox-ops/operations/vm/diskCopy';
import { installerImage } from '../../config/plan';
import { knownPins } from '../../driver/stack/pins';
import { SHORT_WATCH } from '../../lab/inventory/project';
import { powerCut } from '../support/engine-cluster';
import { untilEvent } from '../support/run-events';
import { type Cluster, CONTROL_PLANE, WORKER } from './cluster';
import type { Project } from './project';

export interface Step {
  title: string;
  run: (cluster: Cluster) => Promise<unknown>;
  /** Why this Proxmox cannot run it. */
  lacks?: (cluster: Cluster) => Promise<string | false> | string | false;
  /** It runs only if the owner agrees, or if PROX_OPS_TEST_ALLOW has the word. */
  asks?: { word: string; question: string };
}

const [FIRST, PATCH] = ['v1.14.7', 'v1.14.8'];
const PINNED = knownPins().release;
const NODE = `nodes.${WORKER}`;

/** Each step continues with the cluster of the previous one. */
export const STEPS: Step[] = [
  { title: 'init', run: init },
  { title: 'build', run: build },
  { title: 'replace with a data disk', run: replace },
  { title: 'killed at the disk swap', run: killAndResume, lacks: diskSwap },
  { title: `release ${PATCH}, in place`, run: (cluster) => release(cluster, PATCH, 'same VM') },
  { title: `release ${PINNED.talos}, with new VMs`, run: (cluster) => release(cluster, PINNED.talos, 'new VM') },
  { title: 'more memory, grown disks, a second NIC', run: changeHardware },
  { title: 'UEFI, with a firewall', run: uefiWithFirewall },
  {
    title: 'replace an HA resource',
    run: replaceInHa,
    lacks: haPrivilege,
    asks: {
      word: 'ha',
      question: 'May the suite add its worker to Proxmox HA? A host with HA resources reboots if it loses the quorum.',
    },
  },
  { title: 'an own image', run: ownImage },
  { title: 'move to another host', run: move, lacks: secondHost },
  {
    title: 'host drain, host resume',
    run: drainAndResume,
    lacks: secondHost,
    asks: { word: 'drain', question: 'May the suite drain a host? That shuts down only its own worker.' },
  },
  { title: 'nothing is left to do', run: ({ project }) => assertUpToDate(project, ['nodes', 'prepare', 'inPlace']) },
  { title: 'adopt', run: adopt },
  { title: 'destroy', run: destroy },
];

function secondHost({ project }: Cluster): string | false {
  return project.config.proxmox.hosts.length < 2 && 'needs a second host with the same bridge and storage';
}

async function diskSwap(cluster: Cluster): Promise<string | false> {
  return !['rbd', 'zfspool'].includes((await cluster.storage()).type) && 'needs Ceph or ZFS';
}

async function haPrivilege({ api }: Cluster): Promise<string | false> {
  const granted = await api.get<Record<string, object>>('/access/permissions?path=/');
  return !('Sys.Console' in (granted['/'] ?? {})) && 'needs the privilege Sys.Console';
}

/** Both nodes begin on one host, and the worker moves to the other one later. */
async function init(cluster: Cluster): Promise<void> {
  const { project, settings } = cluster;
  const { first } = settings.ids;
  const answers = ['--control-planes', '1', '--workers', '1', '--address', settings.address, '--talos', FIRST];
  await project.create('init', ...answers, ...(settings.storage === undefined ? [] : ['--storage', settings.storage]));
  const { host } = cluster.node(CONTROL_PLANE);
  const rank = ({ name }: { name: string }): number => [cluster.node().host, host].lastIndexOf(name);
  const hosts = [...project.config.proxmox.hosts].sort((one, other) => rank(other) - rank(one));
  const provisioning = {
    diskSelector: { match: "disk.transport == 'virtio' && !system_disk" },
    minSize: '1GB',
    grow: true,
  };
  project.edit({
    'cluster.allowSchedulingOnControlPlanes': true,
    'proxmox.hosts': hosts.slice(0, 2),
    'proxmox.templateIds': { a: first + 2, b: first + 6 },
    // Clusters with the same schematic share the files of their images, and `destroy` deletes these.
    'talos.kernelArgs': { standard: [`prox-ops.acceptance=${first}`] },
    'talos.patches': { worker: [{ apiVersion: 'v1alpha1', kind: 'UserVolumeConfig', name: 'data', provisioning }] },
    'roles.controlplane': { cores: 2, memory: 4096, disk: 20 },
    'roles.worker': { cores: 1, memory: 2048, disk: 20, dataDisk: 2 },
    [`nodes.${CONTROL_PLANE}.vmId`]: first,
    [`${NODE}.vmId`]: first + 1,
    [`${NODE}.host`]: host,
    rollout: { ...SHORT_WATCH, healthPasses: 1 },
  });
  cluster.range.images.add(await cluster.schematic());
}

async function build(cluster: Cluster): Promise<void> {
  await cluster.project.run('up', '--yes');
  await cluster.project.run('talosconfig', cluster.talosconfig);
  await assertRuns(cluster, FIRST);
}

async function assertRuns(cluster: Cluster, talos: string): Promise<void> {
  for (const name of [CONTROL_PLANE, WORKER])
    assert.equal(await cluster.talos.version(cluster.node(name).address), talos);
}

function replace(cluster: Cluster): Promise<void> {
  return cluster.keepsData('new VM', () => cluster.roll('--replace', WORKER));
}

function killAndResume(cluster: Cluster): Promise<void> {
  return cluster.keepsData('new VM', async () => {
    // The swap takes only seconds, so a busy computer can miss it.
    for (let attempt = 0; attempt < 3; attempt++) {
      const wasHit = await killAtSwap(cluster);
      await cluster.roll();
      if (wasHit) return;
    }
    assert.fail('No run could be killed while its VM had two system disks.');
  });
}

async function killAtSwap(cluster: Cluster): Promise<boolean> {
  const node = cluster.node();
  const { child, finished } = cluster.project.begin('roll', '--yes', '--json', '--replace', WORKER);
  await untilEvent(child, { type: 'phase.finished', phase: 'create VM' });
  while (child.exitCode === null && child.signalCode === null) {
    const config = await readConfig(cluster.api, node).catch(() => undefined);
    if (config && !tagsIn(config.tags).includes(AWAITS_DISK)) break;
    if (config?.unused0 !== undefined) powerCut(child);
    await setTimeout(50);
  }
  return (await finished).signal === 'SIGKILL' && tagsIn((await cluster.vm()).tags).includes(AWAITS_DISK);
}

/** The second release takes the slot of the first build, whose template must then be deleted. */
async function release(cluster: Cluster, talos: string, vm: 'new VM' | 'same VM'): Promise<void> {
  await cluster.project.run('release', talos, '--yes');
  await cluster.keepsData(vm, () => cluster.roll('--strategy', vm === 'new VM' ? 'replace' : 'auto'));
  await assertRuns(cluster, talos);
}

async function changeHardware(cluster: Cluster): Promise<void> {
  const { project, api, talos } = cluster;
  // This network is reserved for documentation.
  const address = '198.51.100.2';
  project.edit({
    networks: { second: { subnet: '198.51.100.0/24', bridge: project.config.proxmox.bridge } },
    [`${NODE}.networks`]: { second: address },
    [`${NODE}.hardware`]: { memory: 2560, disk: 21, dataDisk: 3 },
  });
  await cluster.keepsData('same VM', () => cluster.roll());
  const { memory, scsi0, scsi1 } = await cluster.vm();
  assert.deepEqual([Number(memory), sizeIn(scsi0), sizeIn(scsi1)], [2560, 21, 3]);
  const options = await api.get<object[]>(`${guestPath(cluster.node())}/pending`);
  const pending = options.filter((option) => 'pending' in option || 'delete' in option);
  assert.deepEqual(pending, []);
  const addresses = JSON.stringify(await talos.linkAddresses(cluster.node().address));
  assert.ok(addresses.includes(address), `The worker does not have the address ${address}.`);
}

async function uefiWithFirewall(cluster: Cluster): Promise<void> {
  const { project, api } = cluster;
  const path = `${guestPath(cluster.node())}/firewall`;
  await api.writer.call('PUT', `${path}/options?enable=1&policy_in=ACCEPT`);
  for (const request of [
    'aliases?name=nobody&cidr=198.51.100.9',
    'ipset?name=strangers',
    'ipset/strangers?cidr=198.51.100.128/25',
    'rules?type=in&action=DROP&source=%2Bguest/strangers&enable=1',
    'rules?type=in&action=REJECT&source=guest/nobody&proto=tcp&dport=23',
  ])
    await api.writer.call('POST', `${path}/${request}`);
  const before = await readFirewall(api, cluster.node());
  assert.equal(before?.rules.length, 2);
  project.edit({ [`${NODE}.bios`]: 'ovmf' });
  await cluster.keepsData('new VM', () => cluster.roll());
  const { bios, efidisk0 } = await cluster.vm();
  assert.deepEqual([bios, typeof efidisk0], ['ovmf', 'string']);
  assert.deepEqual(await readFirewall(api, cluster.node()), before);
}

/** The worker stays in HA for the steps that follow. */
async function replaceInHa(cluster: Cluster): Promise<void> {
  const { writer, memberships } = cluster.api;
  const { vmId } = cluster.node();
  await writer.call('POST', `/cluster/ha/resources?sid=vm:${vmId}&state=started&max_restart=2&max_relocate=0`);
  const before = await memberships.read(vmId);
  await replace(cluster);
  assert.deepEqual(await memberships.read(vmId), before);
}

/** An image of the factory takes the place of one that the user has built: prox-ops gets only its address and digest. */
async function ownImage(cluster: Cluster): Promise<void> {
  const { project, range, settings } = cluster;
  const schematic = await cluster.schematic();
  const url = `${settings.imageFactory}/image/${schematic}/${PINNED.talos}/nocloud-amd64.qcow2`;
  const response = await fetch(url);
  assert.ok(response.ok, `The image factory has answered with ${response.status}.`);
  const bytes = Buffer.from(await response.arrayBuffer());
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  range.images.add(sha256);
  const standard = { installer: installerImage(project.config, schematic, PINNED.talos), disk: { url, sha256 } };
  project.edit({
    'releases.b': { ...project.config.releases[project.config.releases.active], images: { standard } },
    [`${NODE}.release`]: 'b',
  });
  await replace(cluster);
  const isDownloaded = (await range.volumes()).some(({ volid }) => volid.includes(sha256.slice(0, 12)));
  assert.ok(isDownloaded, 'No host has downloaded the image.');
  assert.ok((await cluster.vm()).description?.includes(standard.installer), 'The VM was made from another image.');
}

/** The data disk follows only on shared storage. */
async function move(cluster: Cluster): Promise<void> {
  const { project, api } = cluster;
  const { vmId } = cluster.node();
  const host = project.config.proxmox.hosts[1]?.name;
  const before = await api.memberships.read(vmId);
  project.edit({ [`${NODE}.host`]: host });
  await ((await cluster.storage()).shared ? cluster.keepsData('new VM', () => cluster.roll()) : cluster.roll());
  assert.equal((await api.vm(vmId))?.host, host);
  assert.deepEqual(await api.memberships.read(vmId), before);
}

function drainAndResume(cluster: Cluster): Promise<void> {
  const { project, api } = cluster;
  const power = () => Promise.all([CONTROL_PLANE, WORKER].map((name) => readGuestStatus(api, cluster.node(name))));
  return cluster.keepsData('same VM', async () => {
    await project.run('host', 'drain', cluster.node().host, '--yes');
    assert.deepEqual(await power(), ['running', 'stopped']);
    await project.run('host', 'resume', cluster.node().host, '--yes');
    assert.deepEqual(await power(), ['running', 'running']);
  });
}

async function assertUpToDate(project: Project, parts: string[]): Promise<void> {
  const plan = JSON.parse(await project.run('plan', '--json')) as Record<string, unknown>;
  for (const part of parts) assert.deepEqual({ [part]: plan[part] }, { [part]: [] });
}

/** The second project never runs `up`, because `adopt` chooses ids for templates outside the range. */
async function adopt(cluster: Cluster): Promise<void> {
  const { adopter, talosconfig } = cluster;
  const vms = () => Promise.all([cluster.vm(CONTROL_PLANE), cluster.vm()]);
  const before = await vms();
  await adopter.create('adopt', '--talosconfig', talosconfig);
  const { vmId, host, bios } = adopter.config.nodes[WORKER] ?? {};
  assert.deepEqual([vmId, host, bios], [cluster.node().vmId, cluster.node().host, 'ovmf']);
  await assertUpToDate(adopter, ['nodes']);
  assert.deepEqual(await vms(), before);
}

async function destroy(cluster: Cluster): Promise<void> {
  const { project, range, api } = cluster;
  const { vmId } = cluster.node();
  const data = fileIn((await cluster.vm()).scsi1);
  await project.run('destroy', '--yes');
  const volumes = await range.volumes();
  const holders = [holderId(vmId), holderId(vmId) + 1];
  const others = [...(await range.vms()), ...volumes].filter(({ vmid = 0 }) => !holders.includes(vmid));
  assert.deepEqual(others, []);
  assert.equal(volumes.filter(({ volid }) => volid === data).length, 1, 'The data disk was deleted.');
  assert.deepEqual(await api.memberships.read(vmId), {});
}

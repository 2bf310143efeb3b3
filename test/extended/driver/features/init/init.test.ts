import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { newestContract } from '../../../../../config/releases/contract';
import { planCluster } from '../../../../../config/plan';
import { checkProxmox } from '../../../../../driver/features/init/checks';
import { originOf } from '../../../../../driver/features/init/access';
import { proposeStackFile, type Answers, type Proposal } from '../../../../../driver/features/init/init';
import { readCertificate } from '../../../../../driver/features/init/certificate';
import { homeInventory } from '../../../../../lab/inventory/home.js';
import { productionInventory } from '../../../../../lab/inventory/production.js';
import type { Inventory } from '../../../../../lab/world/inventory.js';
import { Lab, TOKEN } from '../../../../lab/proxmox/harness';
import { REPOSITORY } from '../../../../support/stack-files';
import { testNetwork } from '../../../../support/network';
import { shownText } from '../../../../../driver/run/exit';

const GIB = 2 ** 30;

describe('prox-ops init', () => {
  let lab: Lab;
  let directory: string;
  let questions: string[];
  let reports: string[];

  const start = async (inventory: Partial<Inventory> = {}): Promise<void> => {
    lab = await Lab.start({ inventory });
  };
  const endpoint = (): string => `https://${lab.world.inventory.hosts[0]?.address}:8006`;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'init-'));
    questions = [];
    reports = [];
  });
  afterEach(async () => {
    await lab.close();
    rmSync(directory, { recursive: true });
  });

  /** Answers each question with `said`, or else its default. */
  const init = async (answers: Partial<Answers> = {}, said: Record<string, string> = {}): Promise<Proposal> => {
    const project = { directory, stackName: 'home', stackFile: join(directory, 'Pulumi.home.yaml') };
    return proposeStackFile(
      project,
      { cni: 'flannel', gitops: 'flux', ...answers },
      {
        report: (line) => void reports.push(line),
        ask: async (question, { default: proposed } = {}) => {
          questions.push(question);
          return Object.entries(said).find(([start]) => question.startsWith(start))?.[1] ?? proposed;
        },
      },
    );
  };
  const usual = () => ({ 'Address of': endpoint(), 'Is it the same': 'yes', 'API token': TOKEN });

  it('asks again after each wrong answer, and says that one of two hosts has the majority', async () => {
    await start({ hosts: productionInventory(testNetwork(102)).hosts.slice(0, 2) });
    const access = ['no address', endpoint(), 'yse', 'yes', 'secret', `PVEAPIToken=${TOKEN}`];
    const typed = [...access, '2', '2 + 2', '3 + 900', '1 1', 'first'];
    const { config, token } = await proposeStackFile(
      { directory, stackName: 'home', stackFile: join(directory, 'Pulumi.home.yaml') },
      { cni: 'flannel', gitops: 'flux' },
      {
        interactive: true,
        report: (line) => void reports.push(line),
        ask: async (_, options) => typed.shift() ?? options?.default,
      },
    );
    assert.deepEqual([Object.keys(config.nodes).length, token, typed], [2, TOKEN, []]);
    assert.match(reports.join('\n'), /2 hosts, .*majority.*\n.*like 3 \+ 2, found '2'\.\n/);
  });

  it('asks five questions and spreads the nodes over the hosts', async () => {
    await start();
    const { config } = await init({}, usual());
    assert.equal(questions.length, 5, questions.join('\n'));
    assert.ok(planCluster(config).nodes.every(({ startup }) => startup.downDelay === 600));
    assert.deepEqual(
      Object.entries(config.nodes).map(([name, { role, host }]) => `${name} ${role} ${host}`),
      [
        'home-ctrl-1 controlplane baldar',
        'home-ctrl-2 controlplane heimdall',
        'home-ctrl-3 controlplane odin',
        'home-work-1 worker thor',
        'home-work-2 worker baldar',
        'home-work-3 worker heimdall',
        'home-work-4 worker odin',
      ],
    );
  });

  it('asks nothing if every answer is an option', async () => {
    await start();
    const { certificate } = await readCertificate(endpoint());
    const address = lab.world.network.map('10.20.67.100');
    copyFileSync(join(REPOSITORY, 'cilium.yaml'), join(directory, 'cilium.yaml'));
    const fingerprint = certificate.fingerprint256.toLowerCase().replaceAll(':', '');
    const { config } = await init({
      ...{ proxmox: endpoint(), token: TOKEN, fingerprint, address },
      ...{ controlPlanes: 1, workers: 0, storage: 'local-lvm', cni: 'cilium' },
    });
    assert.deepEqual(questions, []);
    assert.deepEqual(
      [config.cluster.vip, config.cluster.cni, config.proxmox.storage],
      [address, 'cilium', 'local-lvm'],
    );
  });

  it('adds your Git repository', async () => {
    await start();
    const repository = 'https://git.example/you/home';
    const { config } = await init({ repository }, usual());
    const { tool, branch, path } = config.gitops ?? {};
    assert.deepEqual([tool, branch, path], ['flux', 'main', 'clusters/home']);
  });

  it('keeps the form of the machine configurations when Talos is upgraded', async () => {
    await start();
    const { config } = await init({}, usual());
    const { releases, talos } = config;
    assert.ok(releases.a && talos.contract);
    assert.equal(talos.imageFormat, 'qcow2');
    assert.equal(talos.contract, newestContract(releases.a.talos));
    assert.deepEqual(
      talos.patches.cluster.map(({ kind }) => kind),
      ['FilesystemTrimConfig'],
    );
  });

  it('trusts the authority of the Proxmox cluster, which also signs renewed certificates', async () => {
    await start();
    const { config } = await init({}, usual());
    const trusted = new X509Certificate(config.proxmox.certificate ?? '');
    const served = (await readCertificate(endpoint())).certificate;
    assert.ok(trusted.ca && served.verify(trusted.publicKey));
  });

  it('describes three small hosts with different disks', async () => {
    await start(homeInventory(testNetwork(102)));
    const { roles, proxmox, nodes } = (await init({}, usual())).config;
    assert.deepEqual([proxmox.storage, proxmox.imageStorage], ['local-lvm', 'local']);
    assert.deepEqual(roles.worker, { cores: 4, sockets: 1, memory: 6144, disk: 63 });
    assert.equal(Object.keys(nodes).length, 6);
  });

  it('leaves out hosts that are off, full or without the storage, and says so', async () => {
    const { hosts, storages } = productionInventory(testNetwork(102));
    await start({
      hosts: hosts.map((host) => (host.name === 'odin' ? { ...host, memory: 6 * GIB } : host)),
      storages: storages.filter(({ shared }) => !shared).map((one) => ({ ...one, hosts: ['heimdall', 'odin'] })),
    });
    lab.world.faults.set('host-offline', 'baldar');
    const { config } = await init({ proxmox: hosts[1]?.address ?? '' }, usual());
    assert.deepEqual(
      config.proxmox.hosts.map(({ name }) => name),
      ['heimdall'],
    );
    assert.deepEqual(
      reports.filter((line) => line.startsWith('Host')),
      [
        'Host baldar is left out: it is offline.',
        'Host odin is left out: it has too little memory, CPU or disk space for a node.',
        'Host thor is left out: it has no storage local-lvm.',
      ],
    );
  });

  it('takes other releases, and names the option of a wrong one', async () => {
    await start();
    const { config } = await init({ talos: '1.12.6', kubernetes: 'v1.33.4' }, usual());
    assert.deepEqual(
      [config.releases.a, config.talos.contract],
      [{ talos: 'v1.12.6', kubernetes: 'v1.33.4' }, 'v1.12'],
    );
    await refuses({ talos: 'latest' }, {}, /^--talos: expected a version like v.*found 'latest'/);
    await refuses({ talos: 'v1.10.3' }, {}, /^--kubernetes: expected Kubernetes v1.28 to v1.33/);
  });

  it('proposes a Kubernetes that an older Talos supports', async () => {
    await start();
    const { config } = await init({ talos: 'v1.13.8' }, usual());
    assert.deepEqual(config.releases.a, { talos: 'v1.13.8', kubernetes: 'v1.36.8' });
  });

  it('chooses VM ids in the range that Proxmox enforces', async () => {
    await start({ nextId: { enforce: 1, lower: 5000, upper: 5100 } });
    const { nodes, proxmox } = (await init({}, usual())).config;
    assert.deepEqual([nodes['home-ctrl-1']?.vmId, proxmox.templateIds], [5001, { a: 5050, b: 5060 }]);
  });

  it('refuses a Proxmox that never reuses a VM id', async () => {
    await start({ nextId: { enforce: 1, unique: 1 } });
    await refuses({}, {}, /next-id .*pvesh set/);
  });

  it('does not use ids and addresses of existing machines, even if they are off', async () => {
    await start();
    const address = lab.world.network.map('10.20.67.242');
    const options = { ipconfig0: `ip=${address}/23` };
    lab.cluster.byHand.create({ name: 'nas', host: 'odin', vmid: 1003, options });
    const { config } = await init({}, usual());
    assert.ok(!Object.values(config.nodes).some((node) => node.address === address || node.vmId <= 1099));
  });

  /** Each fails with one message that says what to do, after which nothing was written. */
  const refuses = (answers: Partial<Answers>, said: object, expected: RegExp): Promise<void> =>
    assert.rejects(init(answers, { ...usual(), ...said }), (error: Error) => {
      assert.match(error.message, expected);
      assert.match(shownText(error), /\nNothing was changed\.$/);
      assert.ok(!error.message.includes(TOKEN.split('=')[1] ?? ''), 'the message contains the token');
      return true;
    });

  it('refuses a wrong token and shows how to create one', async () => {
    await start();
    const token = 'root@pam!prox-ops=99999999-2222-3333-4444-555555555555';
    await refuses(
      {},
      { 'API token': token },
      /accept the API token root@pam!prox-ops: .*401[^]*pveum user add prox-ops@pve[^]*pveum user token add root@pam prox-ops-2 --privsep 0/,
    );
  });

  it('accepts Proxmox VE 8.4 with its role, and asks only for privileges that it knows', async () => {
    await start({ release: '8.4' });
    const said = { ...usual(), 'API token': lab.cluster.byHand.makeToken('prox-ops@pve!ops') };
    const { config } = await init({}, said);
    assert.equal(config.proxmox.endpoint, endpoint());
    lab.world.faults.set('privilege-missing', 'VM.Audit');
    await refuses({}, said, /--append 1 --privs "VM\.Audit" /);
  });

  it('refuses a token without privileges and shows how to grant them', async () => {
    await start();
    const token = lab.cluster.byHand.makeToken('prox-ops@pve!ops');
    for (const lacking of ['VM.Audit', 'VM.Clone']) lab.world.faults.set('privilege-missing', lacking);
    await refuses({}, { 'API token': token }, /lacks VM\.Audit and VM\.Clone [^]*pveum role modify ProxOps --append 1/);
  });

  it('refuses an address where nothing answers', async () => {
    await start();
    const proxmox = `${lab.world.network.map('10.20.66.99')}:8006`;
    await refuses({ proxmox }, {}, /does not answer .*ECONNREFUSED/);
  });

  it('refuses a certificate with another fingerprint', async () => {
    await start();
    await refuses({ proxmox: endpoint(), fingerprint: '00'.repeat(32) }, {}, /fingerprint [0-9A-F:]{95}, not 0{64}/);
    await refuses({}, { 'Is it the same': 'no' }, /not confirmed.*pass --fingerprint [0-9A-F:]{95}/);
  });

  it('refuses hosts without a storage for images and shows how to allow them', async () => {
    const { storages } = productionInventory(testNetwork(102));
    const content = storages.map((one) => ({ ...one, content: one.content.filter((kind) => kind !== 'import') }));
    await start({ storages: content });
    await refuses({}, {}, /content type 'import'[^]*pvesm set local --content iso,vztmpl,snippets,backup,import/);
  });

  it('uses no shared storage for images, because each host downloads and deletes its own', async () => {
    const { storages } = productionInventory(testNetwork(102));
    const content = storages.map((one) =>
      one.shared ? { ...one, content: [...one.content, 'import' as const] } : one,
    );
    await start({ storages: content });
    assert.equal((await init({}, usual())).config.proxmox.imageStorage, 'local');
  });

  it('refuses three control planes without memory for them, and says what fits', async () => {
    const [host] = productionInventory(testNetwork(102)).hosts;
    assert.ok(host);
    await start({ hosts: [{ ...host, memory: 16 * GIB }] });
    await refuses({ controlPlanes: 3 }, {}, /need \d+ GiB.*\n {2}baldar: 10 GiB[^]*--control-planes 1 --workers 1/);
  });

  it('refuses the name of a cluster that exists: its machines would get the same MAC addresses', async () => {
    await start();
    const create = (vmid: number, tags: string) =>
      lab.cluster.byHand.create({ name: `home-${vmid}`, vmid, host: 'odin', options: { tags } });
    create(9001, 'prox-ops;home;data-of-home-work-1');
    await init({}, usual());
    create(9002, 'controlplane;home;prox-ops');
    await refuses({}, {}, /home: VM 9002 \(home-9002\).*--stack/);
  });

  it('refuses answers that make no valid cluster, each with its option', async () => {
    await start();
    await refuses({ controlPlanes: 2 }, {}, /^--control-planes: .*2 control planes.* odd/);
    for (const repository of ['home', 'git@git.example:you/home'])
      await refuses({ repository }, {}, /^--repository: .* as https/);
    const address = lab.world.network.map('10.20.67.250');
    await refuses({ address }, {}, /^--address: .*first of 8 /);
  });

  it('has VM ids for many nodes', async () => {
    await start();
    const { config } = await init({ controlPlanes: 3, workers: 50 }, usual());
    assert.equal(Object.keys(config.nodes).length, 53);
  });

  it('refuses addresses that others use', async () => {
    await start();
    const address = lab.world.network.map('10.20.66.9');
    await refuses({ address }, {}, /8 free .*others use 127\.\d+\.66\.10, /);
  });
});

describe('prox-ops init: release of Proxmox', () => {
  it('refuses an old one', async () => {
    const answer = JSON.stringify({ data: { version: '8.3.5' } });
    const server = createServer((_, response) => void response.end(answer));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const client = new ProxmoxClient(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, TOKEN);
    await assert.rejects(checkProxmox(client), /8\.3\.5, .*8\.4 or newer/);
    server.close();
  });
});

describe('prox-ops init: address of Proxmox', () => {
  for (const [typed, origin] of [
    [' 192.0.2.10 ', 'https://192.0.2.10:8006'],
    ['pve.example:443', 'https://pve.example:443'],
    ['HTTPS://pve.example:443/#v1:0:18', 'https://pve.example:443'],
    ['https://pve.example/#v1:0:18', 'https://pve.example:8006'],
    ['fd00::443', 'https://[fd00::443]:8006'],
  ] as const)
    it(`reads '${typed}' as ${origin}`, () => assert.equal(originOf(typed), origin));
});

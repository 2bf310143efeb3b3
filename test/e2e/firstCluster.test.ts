import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { readCertificate } from '../../driver/features/init/certificate';
import { homeInventory } from '../../lab/inventory/home';
import type { Inventory } from '../../lab/world/inventory';
import { EngineLab, type Finished } from '../support/engine-lab';
import { PROXMOX, STATE } from '../support/installedPackage';
import { testNetwork } from '../support/network';
import { REPOSITORY } from '../support/stack-files';

const BASE = 173;
const UNKNOWN = [...STATE, ...PROXMOX].flatMap((name) => ['-u', name]);

/** From an API token to a healthy cluster, without a terminal and without a variable. */
describe('the first cluster of a new user', () => {
  const home = (hosts: number) => homeInventory(testNetwork(BASE), hosts);
  let engine: EngineLab;

  afterEach(async () => {
    await engine?.close();
  });

  function proxOps(...args: string[]): Promise<Finished> {
    return engine.runWith({}, 'env', ...UNKNOWN, process.execPath, join(REPOSITORY, 'driver/bin/prox-ops.js'), ...args);
  }

  async function succeeds(...args: string[]): Promise<string> {
    const { code, output } = await proxOps(...args);
    assert.equal(code, 0, `prox-ops ${args.join(' ')}\n${output}`);
    return output;
  }

  async function describeCluster(inventory: Partial<Inventory>, ...options: string[]): Promise<void> {
    // Without these nodes, the lab adds no workloads: the cluster stays as it was built.
    const nodes = ['a node that is never built'];
    engine = await EngineLab.start({ base: BASE, nodes, withoutStackFile: true, inventory });
    const { PROXMOX_VE_ENDPOINT: endpoint = '', PROXMOX_VE_API_TOKEN: token = '' } = engine.lab.processEnvironment();
    const { fingerprint256 } = (await readCertificate(new URL(endpoint).origin)).certificate;
    writeFileSync(join(engine.project, 'token'), token, { mode: 0o600 });
    const { imageFactoryUrl } = engine.lab.world.network;
    const site = ['--proxmox', new URL(endpoint).host, '--fingerprint', fingerprint256, '--token-file', 'token'];
    await succeeds('init', ...site, '--image-factory', imageFactoryUrl, ...options);
  }

  async function create(): Promise<string[]> {
    assert.match(await succeeds('up'), /The cluster is ready[^]*The cluster home is built/);
    await succeeds('health');
    await succeeds('kubeconfig', 'home.yaml');
    const shown = await engine.runWith({ KUBECONFIG: 'home.yaml' }, 'kubectl', 'get', 'nodes', '--no-headers');
    assert.equal(shown.code, 0, shown.output);
    return shown.stdout
      .trim()
      .split('\n')
      .map((line) => line.split(/\s+/).slice(0, 3).join(' '));
  }

  it('has addresses from DHCP, and IPv6 in addition to IPv4', async () => {
    await describeCluster(home(1), '--control-planes', '1', '--workers', '1');
    const file = join(engine.project, 'Pulumi.home.yaml');
    const text = parseDocument(readFileSync(file, 'utf8'));
    const at = (...path: string[]) => ['config', ...path];
    text.setIn(at('prox-ops:cluster', 'dhcp'), true);
    const ipv6 = { subnet: 'fd00:1::/64', podSubnet: 'fd00:42::/56', serviceSubnet: 'fd00:43::/112' };
    text.setIn(at('prox-ops:cluster', 'ipv6'), ipv6);
    for (const name of ['home-ctrl-1', 'home-work-1']) {
      const address = String(text.getIn(at('prox-ops:nodes', name, 'address')));
      const bytes = address.split('.').map((byte) => Number(byte).toString(16).padStart(2, '0').toUpperCase());
      text.setIn(at('prox-ops:nodes', name, 'mac'), ['02', '00', ...bytes].join(':'));
    }
    writeFileSync(file, text.toString());
    assert.deepEqual(await create(), ['home-ctrl-1 Ready control-plane', 'home-work-1 Ready <none>']);
    const pods = await engine.runWith(
      { KUBECONFIG: 'home.yaml' },
      'kubectl',
      'get',
      'nodes',
      '-o',
      'jsonpath={..podCIDRs}',
    );
    assert.match(pods.stdout, /"10\.42\.\d+\.0\/24","fd00:42:/);
  });
});

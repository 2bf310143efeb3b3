import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import { withDefaultRegion } from '../../../../driver/features/firstBuild/defaultRegion';
import { readStackFile } from '../../../../driver/stack/stackFile';
import { StackView } from '../../../../driver/engine/view';
import { outdatingReads } from '../../../../driver/engine/state/state';

const host = (name: string): string =>
  `      - { name: ${name}, memory: 32768, cores: 8, bridges: [vmbr0], storages: [local, local-lvm] }\n`;

const stackText = (hosts: string[], more = ''): string => `config:
  prox-ops:cluster: { name: home, subnet: 192.0.2.0/24, gateway: 192.0.2.1 }
  prox-ops:proxmox:
    endpoint: https://192.0.2.2:8006 # the first host
    storage: local-lvm
    templateIds: { a: 9000, b: 9010 }
    hosts:
${hosts.map(host).join('')}  prox-ops:talos: { extensions: { standard: [] } }
  prox-ops:releases: { a: { talos: v1.13.0, kubernetes: v1.35.0 } }
  prox-ops:roles: { controlplane: { cores: 2, memory: 4096, disk: 40 } }
  prox-ops:nodes: { ctrl-1: { role: controlplane, vmId: 101, host: odin, address: 192.0.2.11${more} } }
`;

const CLUSTER = { urn: 'urn:pulumi:t::p::prox-ops:cluster:Cluster::home', type: 'prox-ops:cluster:Cluster' };

describe('the region of a stack file that has none', () => {
  let workDir: string;
  let file: string;
  let resources: object[];

  /** @returns the region that the build has seen. */
  function up(text: string, build = (): unknown => resources.push(CLUSTER)): Promise<string | undefined> {
    writeFileSync(file, text);
    const exportStack = () => Promise.resolve({ version: 3, deployment: { resources: [...resources] } });
    const stack = { name: 't', workspace: { workDir, envVars: {} }, exportStack } as unknown as Stack;
    return withDefaultRegion(new StackView(stack), async () => {
      await outdatingReads(stack, Promise.resolve().then(build));
      return (await readStackFile(file)).proxmox.region;
    });
  }

  beforeEach(() => {
    workDir = mkdtempSync(join(tmpdir(), 'prox-ops-region-'));
    file = join(workDir, 'Pulumi.t.yaml');
    resources = [];
  });
  afterEach(() => rmSync(workDir, { recursive: true }));

  it("is the cluster's name from its first build on", async () => {
    assert.equal(await up(stackText(['odin', 'thor'])), 'home');
    assert.match(readFileSync(file, 'utf8'), /^ {4}region: home$/m);
  });

  it('is not the name of a host', async () => assert.equal(await up(stackText(['odin', 'home'])), 'home-region'));

  it('stays absent in a cluster that exists', async () => {
    resources = [CLUSTER];
    assert.equal(await up(stackText(['odin', 'thor'])), undefined);
  });

  it('stays absent with one host, and with zones of the owner', async () => {
    assert.equal(await up(stackText(['odin'])), undefined);
    resources = [];
    assert.equal(await up(stackText(['odin', 'thor'], ', labels: { topology.kubernetes.io/zone: attic }')), undefined);
  });

  it('is removed again if the build is refused, because the cluster may run with another state', async () => {
    const text = stackText(['odin', 'thor']);
    await assert.rejects(
      up(text, () => assert.fail('its VMs exist')),
      /its VMs exist/,
    );
    assert.equal(readFileSync(file, 'utf8'), text);
  });
});

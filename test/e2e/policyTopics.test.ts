import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { TOPICS } from '../../policies/pack';
import { EngineLab } from '../support/engine-lab';
import { REPOSITORY } from '../support/stack-files';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-4'];
const FIXTURES = join(REPOSITORY, 'test/fixtures/policies');

/** Messages of each topic's policies when broken-program/breaks.ts violates them. */
const EXPECTED: Record<string, Record<string, RegExp>> = {
  talosSecrets: { 'talos-secrets-protected': /Expected protect: true on the Talos secrets, found false/ },
  stateBucket: {
    'state-bucket-protected': /state: expected protect: true on the bucket/,
    'state-bucket-encrypted': /state: expected server-side encryption/,
    'state-bucket-versioned': /state: expected versioning Enabled/,
    'state-bucket-private': /state: expected all of blockPublicAcls/,
  },
  controlPlanes: {
    'odd-control-planes': /Expected an odd number of control planes, found 2/,
    'control-planes-on-different-hosts': /k8s-ctrl-1, k8s-ctrl-2: expected at most 1 control plane/,
  },
  nodeIdentity: {
    'vm-id-fixed': /k8s-ctrl-1: expected an id outside the template slots/,
    'vm-ids-unique': /k8s-work-1, k8s-work-4: expected unique VM ids/,
    'mac-fixed': /k8s-ctrl-1: NIC 0: expected a unicast MAC/,
    'macs-unique': /k8s-work-1, k8s-work-4: expected unique MAC addresses/,
    'address-fixed': /k8s-ctrl-1: expected an address in .*, found 192\.0\.2\.1/,
    'addresses-in-networks': /k8s-work-1: expected addresses in .*, found 192\.0\.2\.9\. Set/,
    'addresses-unique': /k8s-ctrl-1, k8s-work-1: expected unique addresses/,
  },
  lifecycleChain: {
    'node-lifecycle-complete': /k8s-bare: expected every lifecycle resource, found no NodeIdentity/,
    'node-lifecycle-order': /k8s-work-1: expected NodeDrain to depend on LinstorEvacuation/,
    'node-delete-before-replace': /k8s-work-1: expected deleteBeforeReplace: true on NodeDrain/,
  },
  guards: { 'no-disabled-guard': /k8s-work-1: expected linstor\.guardEnabled: true, found false/ },
  templates: {
    'node-template-present': /k8s-ctrl-1: expected a template with VM id 9000/,
    'previous-release-bootable': /expected template a-baldar-standard \(VM id 9000/,
  },
  gpu: {
    'gpu-vm-hardware': /k8s-work-4: hostpci0: expected the name of a PCI mapping, found the raw id 0000:01:00/,
    'gpu-schematic': /k8s-work-4: expected drivers of a GPU \(NVIDIA, .*\) in its schematic, found none/,
  },
  storage: {
    'linstor-node-data-disk': /k8s-work-1: expected a data disk on a LINSTOR node, found none/,
    'linstor-node-drbd': /k8s-work-1: expected siderolabs\/drbd in its schematic/,
  },
  nodeVms: { 'node-vms-without-proxmox-protection': /k8s-work-1: expected protection: false, found true/ },
  pinning: {
    'no-unpinned-images': /task: image: expected an image with a fixed tag or digest, found example\.com\/web:latest/,
    'no-unpinned-versions': /task: version: expected a pinned version, found \^1\.2/,
    'charts-pinned': /chart: expected a pinned chart version like 1\.2\.3, found none/,
  },
  versions: {
    'node-versions-agree': /k8s-work-1: node’s release: expected v1\.11\.3, found v1\.12\.4/,
    'kubernetes-supported': /k8s-work-1: expected Kubernetes .*, found v1\.29\.0/,
  },
  plaintext: {
    'no-plaintext-secrets': /task: environment\.DB_PASSWORD: .* found a value named DB_PASSWORD/,
  },
  proxmoxAccess: {
    'proxmox-tls-verified': /proxmox: expected insecure: false, found insecure: true/,
    'proxmox-no-root-password': /proxmox: expected an API token, found a password of root@pam/,
    'no-insecure-options': /task: create: expected a verified TLS connection/,
  },
  kubernetes: {
    'rbac-without-wildcards': /prox-ops-add-ons-driver-cluster-role: rules\[0\]\.verbs: expected names, found \*/,
    'workloads-non-root': /web: container web: expected runAsNonRoot: true, found it off/,
    'workloads-with-limits': /web: container web: expected resources\.limits for cpu and memory, found none/,
  },
  naming: {
    'vm-names': /k8s-work-1: expected the VM to be named k8s-work-1, found another-name/,
    'vm-tags': /k8s-work-1: expected the tag prox-ops, found Prod/,
  },
  capacity: {
    'host-memory': /thor: expected at most \d+ MiB for VMs .*, found \d+ MiB in k8s-ctrl-3, k8s-work-1, k8s-work-4/,
    'host-cpu': /thor: expected at most 192 virtual cores .* found 288 in k8s-ctrl-3, k8s-work-1, k8s-work-4/,
    'host-loss': /thor: expected \d+ MiB free on the other hosts/,
  },
};

interface Exported {
  deployment: { resources?: unknown[] };
}

/** Runs the real program with one broken topic at a time. */
describe('each topic of the policies blocks an update on the real engine', () => {
  let engine: EngineLab;

  before(async () => {
    engine = await EngineLab.start({ base: 146, nodes: NODES, linstor: { placeCount: 1 } });
    const file = join(engine.project, 'Pulumi.yaml');
    const project = parseDocument(readFileSync(file, 'utf8'));
    // A file: for a folder, Pulumi would run `main` of our package.json, which is the correct program.
    project.set('main', join(FIXTURES, 'broken-program/index.ts'));
    project.setIn(['runtime', 'options'], { tsconfig: join(REPOSITORY, 'backend/tsconfig.json') });
    project.setIn(['plugins', 'providers'], [{ name: 'aws', path: join(FIXTURES, 'plugins') }]);
    writeFileSync(file, project.toString());
    const init = await engine.pulumi(['stack', 'init', 'lab']);
    assert.equal(init.code, 0, init.output);
  });

  after(async () => {
    await engine.close();
  });

  async function up(topic: string): Promise<{ code: number | null; found: string; output: string }> {
    const policies = join(REPOSITORY, 'policies');
    const pack = ['--policy-pack', policies, '--policy-pack-config', join(policies, 'config.json')];
    const { code, output } = await engine.pulumi(['up', '--yes', ...pack], { PROX_OPS_BREAK: topic });
    // An empty stack causes many notes on policies that cannot run yet.
    const judged = output.split(/^(?= {8}- \[)/m).filter((entry) => !entry.includes("can't run policy"));
    return { code, found: judged.slice(1).join(''), output };
  }

  for (const [topic, policies] of Object.entries(TOPICS)) {
    it(topic, async () => {
      const { code, found, output } = await up(topic);
      assert.notEqual(code, 0, output);
      for (const { name, enforcementLevel } of Object.values(policies)) {
        if (enforcementLevel === 'remediate') continue;
        const message = EXPECTED[topic]?.[name];
        assert.ok(message, `expected a message of ${name}`);
        assert.match(found, new RegExp(`\\[${enforcementLevel}\\] +${name} `), output);
        assert.match(found, message);
      }
      const { deployment } = JSON.parse((await engine.pulumi(['stack', 'export'])).stdout) as Exported;
      assert.deepEqual(deployment.resources ?? [], []);
      assert.deepEqual(engine.lab.status().vms, []);
    });
  }
});

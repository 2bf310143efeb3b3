import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { olderForm } from '../../config/releases/olderForm';
import { inspect } from '../../config/validate';
import { checkStackText } from '../../driver/stack/stackDocument';
import { wrapped } from '../../tools/print';
import { MachineConfigs } from '../support/machine-config';
import { encrypted, useSops } from '../support/sops';
import { rawText } from '../support/stack-files';
import { briefPatched, configIn, folders, problemsIn } from '../support/typed-stacks';

const SAMPLES = parse(`
Sysctl: { params: { vm.max_map_count: '262144' } }
Sysfs: { params: { kernel.mm.transparent_hugepage.enabled: never } }
UdevRules: { rules: ['SUBSYSTEM=="drm", KERNEL=="renderD*", GROUP="44", MODE="0660", OWNER="root", TAG+="uaccess", SYMLINK+="gpu"'] }
Resolver: { hostDNS: { enabled: true, forwardKubeDNSToHost: false } }
CRIBaseRuntimeSpec: { overrides: { process: { rlimits: [{ type: RLIMIT_NOFILE, hard: 4096, soft: 4096 }] } } }
CRICustomization: { name: a, content: "[metrics]\\n  address = \\"0.0.0.0:11234\\" # a comment that is longer than a line of the terminal\\n" }
Kubelet: { config: { maxPods: 200 }, extraArgs: { v: '2' } }
KubeNode: { labels: { rack: 'on' }, annotations: { a: b }, nodeIP: { validSubnets: [10.0.0.0/8] } }
KubeAPIServer: { certExtraSANs: [k8s.example.org], env: { A: b } }
KubeAuditPolicy: { configuration: { apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{ level: None }] } }
KubeControllerManager: { extraArgs: { bind-address: 0.0.0.0 } }
KubeScheduler: { config: { percentageOfNodesToScore: 50 } }
KubeProxy: { enabled: false }
KubeCoreDNS: { enabled: false }
KubeFlannelCNI: { extraArgs: [--iface=eth0] }
KubeExternalManifest: { name: a, url: 'https://example.org/a.yaml' }
KubeStaticPod: { name: a, pod: { apiVersion: v1, kind: Pod, metadata: { name: a } } }
KernelModule: { name: drbd, parameters: [usermode_helper=disabled] }
KubeAdmissionControl: { name: PodSecurity, configuration: { exemptions: { namespaces: [storage] } } }
KubeInlineManifest: { name: a, manifest: "apiVersion: v1\\nkind: Namespace\\nmetadata:\\n  name: a\\n" }
KubeTalosAPIAccess: { allowedRoles: ['os:reader'], allowedKubernetesNamespaces: [tools] }
`) as Record<string, object>;

const documentOf = (kind: string, fields = SAMPLES[kind]) => ({
  apiVersion: 'v1alpha1',
  kind: `${kind}Config`,
  ...fields,
});
const stackWith = (...patches: unknown[]) => briefPatched(JSON.stringify(patches));
const refusalOf = (kind: string, fields?: object) => problemsIn(stackWith(documentOf(kind, fields)));
/** As it is copied from a terminal. */
const pasted = (kind: string): unknown => parse(wrapped(refusalOf(kind), 80).split('too:\n')[1] ?? '');

describe('the refusal of a document of Talos 1.14', () => {
  const folder = folders();
  useSops();

  it("has the user's setting in the older form", () => {
    assert.deepEqual(pasted('Sysctl'), { machine: { sysctls: { 'vm.max_map_count': '262144' } } });
    assert.deepEqual(pasted('KubeProxy'), { cluster: { proxy: { disabled: true } } });
  });

  it('loses nothing of it, also where the terminal breaks lines', () => {
    for (const kind of Object.keys(SAMPLES))
      assert.deepEqual(olderForm(documentOf(kind)), { patch: pasted(kind), left: [] }, kind);
  });

  it('has a patch that Talos accepts', async () => {
    const config = configIn(stackWith(...Object.keys(SAMPLES).map(pasted)));
    const [name = ''] = Object.entries(config.nodes).find(([, { role }]) => role === 'controlplane') ?? [];
    assert.match(await (await MachineConfigs.create()).of(config, name), /maxPods: 200/);
  });

  it('names what the patch leaves out, and the keys that replace a field', () => {
    assert.match(refusalOf('KubeAPIServer', { env: {}, apiPort: 443 }), /For apiPort, see the manual/);
    assert.match(refusalOf('KubeFlannelCNI', { $patch: 'delete' }), /Use cluster\.cni/);
    assert.doesNotMatch(refusalOf('KernelModule', { name: 'drbd', $patch: 'delete' }), /modules/);
  });

  it('shows no value that sops or Pulumi has decrypted', () => {
    const document = documentOf('KubeInlineManifest', { name: 'login', manifest: 'data:\nhunter22' });
    const directory = folder({ 'a.sops.yaml': encrypted(JSON.stringify(document)) });
    const problems = [
      ...inspect(rawText(stackWith(document)), undefined, { decrypted: true }).problems,
      ...checkStackText(stackWith('@a.sops.yaml'), directory, true).problems,
    ];
    assert.equal(problems.length, 2);
    assert.doesNotMatch(JSON.stringify(problems), /hunter22/);
  });
});

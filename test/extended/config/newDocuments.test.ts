import assert from 'node:assert/strict';
import { parse, parseAllDocuments } from 'yaml';
import { machineDigest } from '../../../config/automation/wantedMachine';
import { failuresOf } from '../../../config/failures/index';
import { patchLayers } from '../../../config/machines/machinePatches';
import { bootConfiguration } from '../../../config/nodes/bootConfiguration';
import { planCluster } from '../../../config/plan';
import { valueAt } from '../../../config/reading/values';
import { inspectConfig, validate } from '../../../config/validate';
import { newSecrets, renderMachine } from '../../../driver/stack/renderMachine';
import { riskyChanges } from '../../../operations/src/methods/settings/differences';
import { rowsBelow, rowsOf } from '../../../operations/src/methods/settings/table';
import { documentsOf } from '../../../operations/src/talosForm/documents';
import { FORMS } from '../../../operations/src/talosForm/places';
import { refusedPatches } from '../../../driver/stack/talosCheck';
import { ensureTools } from '../../../tools/index';
import { inNewForm } from '../../support/new-form';
import { smallStack } from '../../support/small-stack';

/** Patches as `KIND: FIELDS`, without the suffix Config, or as the main document. */
const patches = (yaml: string): object[] =>
  Object.entries(parse(yaml) as Record<string, object>).map(([key, fields]) =>
    /^[a-z]/.test(key) ? { [key]: fields } : { apiVersion: 'v1alpha1', kind: `${key.split(' ')[0]}Config`, ...fields },
  );

const SAME: [newer: string, older: string][] = [
  ['Sysctl: { params: { vm.swappiness: "1" } }', 'machine: { sysctls: { vm.swappiness: "1" } }'],
  ['UdevRules: { rules: [a] }', 'machine: { udev: { rules: [a] } }'],
  ['KernelModule: { name: nbd }', 'machine: { kernel: { modules: [{ name: nbd }] } }'],
  [
    'Resolver: { hostDNS: { resolveMemberNames: true } }',
    'machine: { features: { hostDNS: { resolveMemberNames: true } } }',
  ],
  ['Kubelet: { config: { maxPods: 200 } }', 'machine: { kubelet: { extraConfig: { maxPods: 200 } } }'],
  ['KubeNode: { labels: { rack: "on" } }', 'machine: { nodeLabels: { rack: "on" } }'],
  [
    'KubeNode: { taints: { node-role.kubernetes.io/control-plane: { $patch: delete } } }',
    'cluster: { allowSchedulingOnControlPlanes: true }',
  ],
  ['KubeAPIServer: { certExtraSANs: [k8s.example.org] }', 'cluster: { apiServer: { certSANs: [k8s.example.org] } }'],
  ['KubeProxy: { enabled: false }', 'cluster: { proxy: { disabled: true } }'],
  ['KubeFlannelCNI: { $patch: delete }', 'cluster: { network: { cni: { name: none } } }'],
  ['DiscoveryService: { name: default, $patch: delete }', 'cluster: { discovery: { enabled: false } }'],
  [
    'KubeAdmissionControl: { name: PodSecurity, $patch: delete }',
    'cluster: { apiServer: { admissionControl: [{ name: PodSecurity, $patch: delete }] } }',
  ],
  [
    'KubeExternalManifest: { name: a, url: "https://example.org/a" }',
    'cluster: { extraManifests: ["https://example.org/a"] }',
  ],
  [
    'CRICustomization: { name: a, content: "[debug]" }',
    'machine: { files: [{ op: create, path: /etc/cri/conf.d/20-customization.part, content: "[debug]" }] }',
  ],
];

const ONLY_NEW = patches(`
FilesystemTrim: { interval: 168h }
SecurityProfile: { workloadIsolation: true }
UserVolume: { name: data, provisioning: { diskSelector: { match: system_disk }, maxSize: 1GiB }, trim: { enabled: false } }
KubeAuthentication: { configuration: { jwt: [] } }
KubeFlannelCNI: { backendType: host-gw }
KubeProxy: { config: { mode: nftables } }
KubeAPIServer: { extraArgs: { v: "2" } }
`);

const ROLE = 'node-role.kubernetes.io/control-plane';
const DELETE = '$patch: delete';

/** Patches, and those in the older form that mean the same as the result of Talos' own patcher. */
const MERGED: Record<string, [newer: string[], older: string[]]> = {
  'access to the Talos API that is deleted and defined again': [
    [
      'KubeTalosAPIAccess: { allowedRoles: [os:admin], allowedKubernetesNamespaces: [a] }',
      `KubeTalosAPIAccess: { ${DELETE} }`,
      'KubeTalosAPIAccess: { allowedRoles: [os:reader], allowedKubernetesNamespaces: [b] }',
    ],
    [
      'machine: { features: { kubernetesTalosAPIAccess: { enabled: true, allowedRoles: [os:reader], allowedKubernetesNamespaces: [b] } } }',
    ],
  ],
  'a deleted document next to the same subject in the main one': [
    ['machine: { sysctls: { a: "1" } }', 'Sysctl: { params: { b: "2" } }', `Sysctl: { ${DELETE} }`],
    ['machine: { sysctls: { a: "1" } }'],
  ],
  'documents that win over a later patch of the main one': [
    [
      'Sysctl: { params: { a: "1" } }',
      'UdevRules: { rules: [a] }',
      'machine: { sysctls: { a: "2" }, udev: { rules: [b] } }',
    ],
    ['machine: { sysctls: { a: "1" }, udev: { rules: [a] } }'],
  ],
  'a deleted document that Talos generates': [['KubeProxy: { mode: ipvs }', `KubeProxy: { ${DELETE} }`], []],
  'flannel that is deleted with its settings': [
    ['KubeFlannelCNI: { extraArgs: [--a] }', `KubeFlannelCNI: { ${DELETE} }`],
    ['cluster: { network: { cni: { name: none } } }'],
  ],
  'flannel that is deleted and defined again': [
    [`KubeFlannelCNI: { ${DELETE} }`, 'KubeFlannelCNI: { extraArgs: [--a] }'],
    ['cluster: { network: { cni: { flannel: { extraArgs: [--a] } } } }'],
  ],
  'fields that a second patch replaces': [
    ['a', 'b'].flatMap((name) => [
      `KubeCredentialProvider: { configuration: { providers: [{ name: ${name} }] } }`,
      `CRIBaseRuntimeSpec: { overrides: { process: { args: [${name}] } } }`,
      `KubeInlineManifest: { name: one, manifest: ${name} }`,
    ]),
    [
      'machine: { kubelet: { credentialProviderConfig: { providers: [{ name: b }] } } }',
      'machine: { baseRuntimeSpecOverrides: { process: { args: [b] } } }',
      'cluster: { inlineManifests: [{ name: one, contents: b }] }',
    ],
  ],
  'the mask of a family that the cluster lacks': [
    ['KubeNetwork: { nodeCIDRMaskSizeIPv4: 25, nodeCIDRMaskSizeIPv6: 80 }'],
    ['cluster: { controllerManager: { extraArgs: { node-cidr-mask-size-ipv4: "25" } } }'],
  ],
  'another effect of the taint of a control plane': [
    [`KubeNode: { taints: { ${ROLE}: PreferNoSchedule } }`],
    [`machine: { nodeTaints: { ${ROLE}: PreferNoSchedule } }`, 'cluster: { allowSchedulingOnControlPlanes: true }'],
  ],
  'that taint, deleted afterwards': [
    [`KubeNode: { taints: { ${ROLE}: PreferNoSchedule } }`, `KubeNode: { taints: { ${ROLE}: { ${DELETE} } } }`],
    ['cluster: { allowSchedulingOnControlPlanes: true }'],
  ],
};

describe('patches with the documents of Talos 1.14', () => {
  const environment = process.env;
  let secrets: string;

  before(async () => {
    process.env = { ...environment, PROX_OPS_TALOSCTL: (await ensureTools(['talosctl'])).talosctl };
    secrets = await newSecrets();
  });
  after(() => {
    process.env = environment;
  });

  function stack(controlplane: object[], talos = 'v1.14.8') {
    const raw = smallStack({ releases: { active: 'a', a: { talos, kubernetes: 'v1.35.0' } } });
    const { talos: own, cluster } = raw as Record<string, object>;
    return { ...raw, cluster: { ...cluster, cni: 'flannel' }, talos: { ...own, patches: { controlplane } } };
  }

  function render(own: object[], talos?: string): Promise<string> {
    const config = validate(stack(own, talos));
    const { first } = planCluster(config);
    return renderMachine(config, first, secrets, patchLayers(config, first, 'image'), { validate: true });
  }

  const written = (text: string) => parseAllDocuments(text).map((one) => one.toJS() as Record<string, unknown>);
  const failures = (own: object[], talos?: string): string[] =>
    failuresOf(validate(stack(own, talos)), '.').map(({ certain, found }) => `${certain}: ${found}`);

  it('change nothing where the older form has said the same', async () => {
    const newer = await render(SAME.flatMap(([one]) => patches(one)));
    const older = await render(SAME.flatMap(([, one]) => patches(one)));
    assert.deepEqual(riskyChanges(older, newer), []);
    assert.deepEqual(valueAt(documentsOf(newer), [0, 'machine', 'nodeLabels', 'rack']), 'on');
    assert.notDeepEqual(riskyChanges(await render([]), newer), []);
  });

  for (const [title, [newer, older]] of Object.entries(MERGED))
    it(`mean what they mean to Talos: ${title}`, async () => {
      assert.equal(await render(newer.flatMap(patches)), await render(older.flatMap(patches)));
    });

  it('have the digests of their older form, patch by patch', () => {
    const digests = (own: string[]) => {
      const config = validate(stack(own.flatMap(patches)));
      const { first } = planCluster(config);
      return [bootConfiguration(config, first), machineDigest(config, first)];
    };
    const rules = ['[a]', '[b]', `{ ${DELETE} }`];
    assert.deepEqual(
      digests(rules.map((one) => `UdevRules: { rules: ${one} }`)),
      digests(rules.map((one) => `machine: { udev: { rules: ${one} } }`)),
    );
  });

  it('are read from a machine with the effect of its taint, and without a mask that Talos ignores', () => {
    const [main] = documentsOf(`machine: { type: controlplane }
---
{ kind: KubeNodeConfig, taints: { ${ROLE}: PreferNoSchedule } }
---
{ kind: KubeNetworkConfig, podSubnets: [10.244.0.0/16], nodeCIDRMaskSizeIPv6: 80 }`);
    assert.deepEqual(valueAt(main, ['machine', 'nodeTaints']), { [ROLE]: 'PreferNoSchedule' });
    assert.equal(valueAt(main, ['cluster', 'allowSchedulingOnControlPlanes']), true);
    assert.deepEqual(valueAt(main, ['cluster', 'controllerManager', 'extraArgs']), {});
  });

  it('get one problem for each refusal of Talos, at its patch and with its own hint', async () => {
    const own = ['{ stableHostname: true }', '{ hostDNS: { enabled: false } }'];
    const config = validate(
      stack(
        own.flatMap((one) => patches(`machine: { features: ${one} }`)),
        'v1.13.9',
      ),
    );
    const found = (await refusedPatches(config)).map(({ path, message }) => [
      path,
      message.includes('Remove that line'),
    ]);
    assert.deepEqual(found.sort(), [
      ['talos.patches.controlplane.0', true],
      ['talos.patches.controlplane.1', false],
    ]);
  });

  describe('and the flags that Talos 1.14 sets itself', () => {
    const flags = (section: string, extraArgs: string) =>
      patches(`cluster: { ${section}: { extraArgs: { ${extraArgs} } } }`);
    const mask = (flag: string) => flags('controllerManager', `node-cidr-mask-size${flag}`);

    it('block that release, but not the one before', () => {
      const own = [...flags('apiServer', 'tls-min-version: VersionTLS12'), ...mask(': "25"')];
      assert.deepEqual(failures(own), ['always: flag --tls-min-version', 'always: flag --node-cidr-mask-size']);
      assert.deepEqual(failures(own, 'v1.13.9'), []);
      assert.deepEqual(
        failures([...mask(': "25"'), ...flags('controllerManager', 'allocate-node-cidrs: "false"')]),
        [],
      );
    });

    it('deny a file of authentication only next to the document', () => {
      const own = flags('apiServer', 'authentication-config: /var/a.yaml');
      assert.deepEqual(failures(own), []);
      assert.deepEqual(failures([...own, ...patches('KubeAPIServer: { startupProbes: true }')]), [
        'always: flag --authentication-config',
      ]);
    });

    it('accept another name for the same mask, and refuse another mask', async () => {
      const [none = '', plain = '', renamed = '', usual = ''] = await Promise.all(
        [[], mask(': "25"'), mask('-ipv4: "25"'), mask('-ipv4: "24"')].map((own) => render(own)),
      );
      const effects = (before: string, after: string) => [
        ...new Set(riskyChanges(before, after).map(({ effect }) => effect)),
      ];
      assert.deepEqual(failures(mask('-ipv4: "25"')), []);
      assert.deepEqual([effects(plain, renamed), effects(none, usual)], [['at once'], ['at once']]);
      assert.deepEqual([effects(plain, usual), effects(renamed, none)], [['new cluster'], ['new cluster']]);
    });
  });

  it('get a warning for an image that keeps a component at another version than the release', () => {
    const images = (tag: string) =>
      patches(
        `machine: { kubelet: { image: "example.org/kubelet:${tag}" } }\nKubeScheduler: { image: "example.org/scheduler:${tag}" }`,
      );
    assert.deepEqual(failures(images('v1.34.4')), ['never: v1.34.4', 'never: v1.34.4']);
    assert.deepEqual(failures(images('v1.35.0')), []);
  });

  for (const role of ['controlplane', 'worker'] as const)
    it(`differ for a ${role} with the defaults of each form only in what 1.14 adds`, async () => {
      const config = validate(stack([]));
      const own = role === 'worker' ? [] : patches('cluster: { allowSchedulingOnControlPlanes: false }');
      const older = await renderMachine(config, { ...planCluster(config).first, role }, secrets, own);
      const added = ['FilesystemTrimConfig', 'SecurityProfileConfig', 'VolumeConfig EPHEMERAL'];
      assert.deepEqual(
        riskyChanges(older, inNewForm(older))
          .map(({ name }) => name)
          .sort(),
        [...added, ...(role === 'worker' ? [] : ['KubeAuthenticationConfig'])].sort(),
      );
    });

  it('stay the same when a run validates the configuration again', () => {
    const once = validate(stack([...SAME.flatMap(([one]) => patches(one)), ...ONLY_NEW]));
    assert.deepEqual(validate(once).talos.patches, once.talos.patches);
  });

  it('reach the node as they are if they have no older form, without the sections that Talos refuses next to them', async () => {
    const [main, ...documents] = written(await render(ONLY_NEW));
    const of = (kind: string) => documents.find((one) => one['kind'] === `${kind}Config`);
    for (const patch of ONLY_NEW as Record<string, unknown>[]) {
      const found = documents.find(({ kind }) => kind === patch['kind']);
      assert.deepEqual(found, { ...found, ...patch });
    }
    assert.deepEqual(
      ['apiServer', 'network', 'proxy'].filter((section) => valueAt(main, ['cluster', section])),
      [],
    );
    assert.match(String(of('KubeAPIServer')?.['image']), /:v1\.35\.0$/);
    assert.ok(of('KubeNetwork') && of('KubeAuthorizer') && of('KubeAuditPolicy') && of('KubeAdmissionControl'));
  });

  it('are the only changes then, each with the method of its row', async () => {
    const changes = riskyChanges(await render(ONLY_NEW.slice(-1)), await render(ONLY_NEW));
    assert.deepEqual(changes.map(({ name, effect }) => `${name}: ${effect}`).sort(), [
      'FilesystemTrimConfig: at once',
      'KubeAuthenticationConfig: at once',
      'KubeFlannelCNIConfig: at once',
      'KubeProxyConfig: at once',
      'SecurityProfileConfig: next boot',
      'UserVolumeConfig data: at once',
    ]);
  });

  it('are left out and named for Talos 1.13, which keeps the rest', async () => {
    const documents = written(await render(ONLY_NEW, 'v1.13.9'));
    assert.deepEqual(documents.map(({ kind }) => kind).sort(), ['HostnameConfig', 'UserVolumeConfig', undefined]);
    assert.equal(valueAt(documents, [0, 'cluster', 'apiServer', 'extraArgs', 'v']), '2');
    assert.deepEqual(failures(ONLY_NEW.slice(0, 3), 'v1.13.9'), [
      'never: FilesystemTrimConfig',
      'never: SecurityProfileConfig',
      'never: trim of UserVolumeConfig data',
    ]);
    assert.deepEqual(failures(ONLY_NEW), []);
  });

  it('are refused for Talos 1.13 if the node would lack its data without them', () => {
    const own = patches('KubeEtcdEncryption: { config: { resources: [] } }');
    assert.deepEqual(failures(own, 'v1.13.9'), ['always: KubeEtcdEncryptionConfig']);
  });

  it('are refused for Talos 1.13 with a new volume, but not with a new option of an older volume', () => {
    const own = patches(`
Volume etcd: { name: ETCD, provisioning: { maxSize: 1GiB } }
Volume ephemeral: { name: EPHEMERAL, trim: { enabled: false } }`);
    assert.deepEqual(failures(own, 'v1.13.9'), ['always: VolumeConfig ETCD', 'never: trim of VolumeConfig EPHEMERAL']);
  });

  it('are still refused for Talos 1.13 if they also have an unknown field', () => {
    const own = patches('KubeEtcdEncryption: { config: { resources: [] }, note: a }');
    assert.deepEqual(failures(own, 'v1.13.9'), ['always: KubeEtcdEncryptionConfig']);
  });

  it('are refused with a field that Talos does not have', async () => {
    await assert.rejects(render(patches('Sysctl: { param: { a: b } }')), /unknown keys.*param/s);
    await assert.rejects(render(patches('FilesystemTrim: { intervall: 1h }')), /unknown keys.*intervall/s);
  });

  it('take the name servers and time servers of the stack file, unless they have their own', async () => {
    const own = patches(
      'Resolver: { nameservers: [{ address: 192.0.2.53, protocol: DoT, tlsServerName: a.test }] }\nTimeSync: { bootTimeout: 1m }',
    );
    const documents = written(await render(own));
    const of = (kind: string) => documents.find((one) => one['kind'] === kind);
    assert.deepEqual(of('ResolverConfig')?.['nameservers'], [
      { address: '192.0.2.53', protocol: 'DoT', tlsServerName: 'a.test' },
    ]);
    assert.deepEqual(of('TimeSyncConfig')?.['ntp'], { servers: validate(stack([])).cluster.timeServers });
  });

  it('leave a node alone whose patches have already made room for a ResolverConfig', async () => {
    const own = patches(`
machine: { network: { nameservers: { $patch: delete }, disableSearchDomain: false } }
Resolver: { nameservers: [{ address: 192.0.2.53 }] }`);
    assert.equal(valueAt(written(await render(own)), [0, 'machine', 'network', 'disableSearchDomain']), false);
  });

  it('keep the identity as it was typed, and give the issuer of tokens its flags', async () => {
    const own = patches('KubeServiceAccount: { issuer: { issuerURL: "https://id.example.org" } }');
    assert.deepEqual(validate(stack(own)).talos.patches.controlplane, own);
    const changes = riskyChanges(await render([]), await render(own));
    assert.deepEqual([...new Set(changes.map(({ effect }) => effect))], ['new cluster']);
  });

  it('have a row in the table of settings for each place of their older form', () => {
    const places = Object.values(FORMS).flatMap(({ fields = {} }) => Object.values(fields));
    const hasRow = (path: string): boolean =>
      rowsBelow(path).length > 0 ||
      path.split('.').some((_, end, keys) => rowsOf(keys.slice(0, end + 1).join('.')).length > 0);
    assert.deepEqual(
      places.filter((place) => typeof place === 'string' && !hasRow(place)),
      [],
    );
  });

  it('a newer Talos is untested, and an unknown one asks for an update', () => {
    assert.deepEqual(failures([], 'v1.16.0'), ['never: v1.16.0']);
    assert.match(inspectConfig(stack([], 'v1.17.0')).problems[0]?.expected ?? '', /update of prox-ops/);
  });
});

import assert from 'node:assert/strict';
import { configWarnings } from '../../config/advice/advice';
import { failuresOf } from '../../config/failures/index';
import { patchLayers } from '../../config/machines/machinePatches';
import { planCluster } from '../../config/plan';
import { smallStack } from '../support/small-stack';
import { configIn } from '../support/typed-stacks';

function stack(
  patches: object,
  { talos = 'v1.13.9', kubernetes = 'v1.36.3', extensions = [] as string[], cluster = {}, worker = {} } = {},
) {
  const sections = smallStack({
    cluster: { name: 'home', subnet: '192.0.2.0/24', gateway: '192.0.2.1', ...cluster },
    talos: { patches, extensions: { standard: extensions } },
    releases: { a: { talos, kubernetes } },
    nodes: {
      'ctrl-1': {
        role: 'controlplane',
        vmId: 101,
        host: 'pve',
        address: '192.0.2.11',
        ...('vm' in worker && { vm: worker.vm }),
      },
      'work-1': {
        role: 'worker',
        address: '192.0.2.21',
        ...(!('metal' in worker) && { vmId: 111, host: 'pve' }),
        ...worker,
      },
    },
  });
  const config = Object.fromEntries(Object.entries(sections).map(([key, value]) => [`prox-ops:${key}`, value]));
  return configIn(JSON.stringify({ config }));
}

const failures = (config: ReturnType<typeof stack>, running = {}) =>
  failuresOf(config, '.', undefined, running)
    .map((failure) => `${failure.certain}: ${failure.message}`)
    .join('\n');
const advice = (config: ReturnType<typeof stack>) =>
  configWarnings(config)
    .map(({ message }) => message)
    .join('\n');

const document = (kind: string, fields: object) => ({ apiVersion: 'v1alpha1', kind, ...fields });
const kubelet = (settings: object) => ({ machine: { kubelet: settings } });

describe('the rules on the merged configuration', () => {
  const labels = (nodeLabels: object) => ({ machine: { nodeLabels } });
  const ROLE = 'node-role.kubernetes.io/worker';

  it('judge a label wherever it comes from, and only warn a node that runs', () => {
    assert.match(
      failures(stack({ cluster: [labels({ [ROLE]: '' })] })),
      /^unless it has booted: work-1 would .*worker/,
    );
    const invalid = document('KubeNodeConfig', { labels: { disks: 'ssd, nvme' } });
    assert.match(failures(stack({ worker: [invalid] })), /refuses disks\. It needs a Kubernetes label value/);
    const takenBack = { cluster: [labels({ [ROLE]: '' })], worker: [labels({ [ROLE]: { $patch: 'delete' } })] };
    assert.equal(failures(stack(takenBack)), '');
  });

  describe('check runtime-config', () => {
    const api = (version: string) => `admissionregistration.k8s.io/${version}=true`;
    const withApis = (apis: string, kubernetes: string) => {
      const extraArgs = { 'feature-gates': 'MutatingAdmissionPolicy=true', 'runtime-config': apis };
      return stack({ controlplane: [{ cluster: { apiServer: { extraArgs } } }] }, { kubernetes });
    };

    it('for the release of the stack file', () => {
      assert.match(failures(withApis(api('v1alpha1'), 'v1.34.3')), /^always: .*v1beta1 in Kubernetes v1.34.3/);
      for (const apis of [api('v1beta1'), 'api/all=true', 'api/beta=true'])
        assert.equal(failures(withApis(apis, 'v1.34.3')), '');
    });

    it('for the release that gets the setting before the upgrade', () => {
      const running = { 'ctrl-1': 'v1.33.4' };
      assert.match(failures(withApis(api('v1beta1'), 'v1.34.3'), running), /v1alpha1 in Kubernetes v1.33.4/);
      assert.equal(failures(withApis(`${api('v1alpha1')},${api('v1beta1')}`, 'v1.34.3'), running), '');
    });

    it('for a value that is neither true nor false', () => {
      assert.match(failures(withApis('api/all=yes', 'v1.34.3')), /sets api\/all to neither true nor false/);
      assert.match(failures(withApis('api/beta', 'v1.34.3')), /sets api\/beta to neither true nor false/);
    });

    const REFUSED: [apis: unknown, cause: RegExp][] = [
      ['storagemigration.k8s.io/v1alpha1=true', /v1.35 has removed the API storagemigration.k8s.io\/v1alpha1\./],
      ['batch/v1=true, flowcontrol.apiserver.k8s.io/v1alpha1=false', /removed the API flowcontrol/],
      [['batch/v1', 'resource.k8s.io/v1alpha2/resourceclaims'], /removed the API resource.k8s.io\/v1alpha2\./],
      ['admissionregistration/v1beta1=true', /has no API admissionregistration\/v1beta1/],
      ['resource.k8s.io=true', /has no API resource.k8s.io\./],
    ];
    for (const [apis, cause] of REFUSED)
      it(`for an API that the release lacks: ${String(apis)}`, () => {
        const patches = [
          { cluster: { apiServer: { extraArgs: { 'runtime-config': apis } } } },
          document('KubeAPIServerConfig', { extraArgs: { runtime_config: apis } }),
        ];
        for (const patch of patches) {
          const found = failures(stack({ controlplane: [patch] }));
          assert.match(found, /^always: kube-apiserver v1.36.3 would not start on ctrl-1/);
          assert.match(found, cause);
        }
      });

    it('but accept the other names of the core group, and the groups of the servers within', () => {
      const apis = 'v1=true,api/v1/pods,api/legacy=false,apiextensions.k8s.io/v1,apiregistration.k8s.io/v1beta1=false';
      assert.equal(failures(withApis(apis, 'v1.36.3')), '');
    });
  });

  describe("name a worker's taint in a patch", () => {
    const taints = { 'example.org/storage': 'true:NoSchedule' };
    const older = { machine: { nodeTaints: taints } };

    it('in each form, and in each list that the worker gets', () => {
      for (const patch of [older, document('KubeNodeConfig', { taints })])
        for (const config of [
          stack({ cluster: [patch] }),
          stack({ worker: [patch] }),
          stack({}, { worker: { patches: [patch] } }),
        ])
          assert.match(failures(config), /^unless it has booted: .* example.org\/storage to work-1, .*NAME.taints\.$/);
    });

    it('as a warning with Talos 1.14, which registers the node with it', () => {
      assert.match(failures(stack({ worker: [older] }, { talos: 'v1.14.1' })), /^never: .*after the first start/);
    });

    it('unless the Node gets it in another way, or a later patch deletes it', () => {
      const registered = [{ key: 'example.org/storage', value: 'true', effect: 'NoSchedule' }];
      for (const worker of [
        { taints },
        { patches: [kubelet({ extraConfig: { registerWithTaints: registered } })] },
        {
          patches: [
            kubelet({ extraArgs: { 'register-with-taints': 'a:NoSchedule,example.org/storage=true:NoSchedule' } }),
          ],
        },
        { patches: [{ machine: { nodeTaints: { $patch: 'delete' } } }] },
      ])
        assert.equal(failures(stack({ cluster: [older] }, { worker })), '');
    });
  });

  it("judge the labels of the kubelet's flag, also on a control plane", () => {
    const flag = (labels: string) => stack({ cluster: [kubelet({ extraArgs: { 'node-labels': labels } })] });
    assert.match(failures(flag(`a=b,${ROLE}=`)), /^always: .* not start on ctrl-1 and work-1, .*io\/worker in/);
    assert.equal(failures(flag('a=b, topology.kubernetes.io/zone=attic,')), '');
  });

  it('name a number or a truth value of the kubelet in quotes', () => {
    const quoted = (patch: object) => failures(stack({ worker: [patch] }));
    assert.match(quoted(kubelet({ extraConfig: { maxPods: '200' } })), /^always: .*work-1, .* maxPods is text/);
    assert.match(quoted(document('KubeletConfig', { config: { failSwapOn: 'false' } })), /failSwapOn is text/);
    assert.equal(quoted(kubelet({ extraConfig: { maxPods: 200, reservedSystemCPUs: '0' } })), '');
  });

  describe('compare the name of a disk with the buses of the VM', () => {
    const install = (disk: string) => ({ machine: { install: { disk } } });
    const virtio = { vm: { disks: { system: { interface: 'virtio0' } } } };
    const volume = (match: string) =>
      document('UserVolumeConfig', { name: 'data', provisioning: { diskSelector: { match }, minSize: '1GB' } });

    it('for the install disk, in each form', () => {
      const provisioning = { diskSelector: { match: 'disk.dev_path == "/dev/vda"' } };
      for (const patch of [install('/dev/vda'), document('UnattendedInstallConfig', { provisioning })]) {
        assert.match(advice(stack({ worker: [patch] })), /system.interface: virtio0\./);
        assert.equal(advice(stack({ worker: [patch] }, { worker: virtio })), '');
      }
      assert.match(advice(stack({ worker: [install('/dev/sda')] }, { worker: virtio })), /interface: scsi0\./);
      assert.match(advice(stack({ worker: [install('/dev/nvme0n1')] })), /Remove it .* from its system disk\.$/);
    });

    it('with other advice for a node without a VM that gets the same patch', () => {
      const worker = { uuid: '4c4c4544-0042-3510-8052-b4c04f4e3321', metal: { installDisk: '/dev/sda' } };
      assert.match(advice(stack({ cluster: [install('/dev/vda')] }, { worker })), /virtio0.*\n.*metal.installDisk/);
    });

    it('for a volume', () => {
      const on = (name: string, dataDisk: unknown, more = {}) =>
        failures(
          stack({ worker: [volume(`disk.dev_path == '${name}'`)] }, { worker: { hardware: { dataDisk }, ...more } }),
        );
      assert.match(on('/dev/vdb', 10), /no disk named \/dev\/vdb, only \/dev\/sda, \/dev\/sdb\. .*'-scsi1'/);
      assert.match(on('/dev/sdb', [{ size: 10, interface: 'virtio1' }]), /only \/dev\/sda, \/dev\/vda\. .*'-virtio1'/);
      assert.match(on('/dev/sda', 10, virtio), /Linux can give .*'-scsi1'/);
      assert.match(on('/dev/sdc', [10, 10]), /Linux can give .*'-scsi2'/);
      assert.match(on('/dev/vda', 10), /no disk named .* system_disk/);
    });
  });

  it('name an extension that waits for a file from Talos 1.14 on', () => {
    const settings = document('ExtensionServiceConfig', { name: 'multipathd', environment: ['A=1'] });
    const file = document('EtcFileConfig', { name: 'multipath.conf', contents: 'defaults {}' });
    const withExtension = (name: string, talos: string, patch: object) =>
      failures(stack({ cluster: [patch] }, { talos, extensions: [`siderolabs/${name}`] }));
    assert.match(withExtension('multipath-tools', 'v1.14.1', settings), /EtcFileConfig named multipath.conf/);
    assert.match(withExtension('cachefilesd', 'v1.14.1', file), /waits for \/etc\/cachefilesd.conf/);
    assert.equal(withExtension('multipath-tools', 'v1.14.1', file), '');
    assert.equal(withExtension('multipath-tools', 'v1.13.9', settings), '');
  });

  it('say which of two install disks is erased', () => {
    const patches = { cluster: [{ machine: { install: { diskSelector: { size: '> 1TB' } } } }] };
    const worker = {
      mac: '02:00:00:00:00:21',
      uuid: '4c4c4544-0042-3510-8052-b4c04f4e3321',
      metal: { installDisk: '/dev/sda' },
    };
    assert.match(
      failures(stack(patches, { worker })),
      /on work-1 would erase the disk that .*diskSelector finds, and not \/dev\/sda/,
    );
  });

  it('notice the variables of other tools, but not in a file', () => {
    const sans = (name: string) => ({ machine: { certSANs: [name] } });
    for (const name of ['api.${DOMAIN}', '{{ cluster_name }}.lan', '#{ name }#'])
      assert.match(failures(stack({ cluster: [sans(name)] })), /text of machine.certSANs as it is/);
    const files = [{ op: 'create', path: '/var/start.sh', permissions: 420, content: 'echo ${HOME}' }];
    assert.doesNotMatch(failures(stack({ cluster: [{ machine: { files } }] })), /fill in/);
  });

  it('name the key that does what an overwritten setting wants', () => {
    assert.match(
      advice(stack({ cluster: [{ machine: { install: { image: 'example.test/own:v1' } } }] })),
      /talos.extensions/,
    );
  });

  it('say that cni: none turns kube-proxy off, until a patch decides it', () => {
    const none = { cluster: { cni: 'none' } };
    assert.match(advice(stack({}, none)), /kube-proxy is off/);
    for (const disabled of [true, false])
      assert.doesNotMatch(advice(stack({ cluster: [{ cluster: { proxy: { disabled } } }] }, none)), /kube-proxy/);
  });

  it("skip the deletion of an API server's document on a worker, and delete one key of PodSecurity", () => {
    const kind = { apiVersion: 'v1alpha1', kind: 'KubeAdmissionControlConfig', name: 'PodSecurity' };
    const config = stack({ cluster: [{ ...kind, configuration: { defaults: { audit: { $patch: 'delete' } } } }] });
    const [controlPlane, worker] = planCluster(config).nodes.map((node) =>
      JSON.stringify(patchLayers(config, node, '')),
    );
    assert.doesNotMatch(worker!, /PodSecurity/);
    assert.match(controlPlane!, /"enforce":"baseline"/);
    assert.doesNotMatch(controlPlane!, /"audit":/);
  });
});

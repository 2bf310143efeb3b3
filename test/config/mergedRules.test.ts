import assert from 'node:assert/strict';
import { adviceFor } from '../../config/advice/advice';
import { failuresOf, problemOf } from '../../config/failures/index';
import { patchLayers } from '../../config/machines/machinePatches';
import { planCluster } from '../../config/plan';
import { smallStack } from '../support/small-stack';
import { configIn } from '../support/typed-stacks';

function stack(patches: object, { kubernetes = 'v1.36.3', cluster = {}, worker = {} } = {}) {
  const sections = smallStack({
    cluster: { name: 'home', subnet: '192.0.2.0/24', gateway: '192.0.2.1', ...cluster },
    talos: { patches },
    releases: { a: { talos: 'v1.13.9', kubernetes } },
    nodes: {
      'ctrl-1': { role: 'controlplane', vmId: 101, host: 'pve', address: '192.0.2.11' },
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
    .map((failure) => `${failure.certain}: ${problemOf(failure).message}`)
    .join('\n');
const advice = (config: ReturnType<typeof stack>) =>
  adviceFor(config)
    .map(({ message }) => message)
    .join('\n');

describe('the rules on the merged configuration', () => {
  const labels = (nodeLabels: object) => ({ machine: { nodeLabels } });
  const ROLE = 'node-role.kubernetes.io/worker';

  it('judge a label wherever it comes from, and only warn a node that runs', () => {
    assert.match(
      failures(stack({ cluster: [labels({ [ROLE]: '' })] })),
      /^unless it has booted: work-1 would .*worker/,
    );
    const document = { apiVersion: 'v1alpha1', kind: 'KubeNodeConfig', labels: { disks: 'ssd, nvme' } };
    assert.match(failures(stack({ worker: [document] })), /refuses disks\. It needs a Kubernetes label value/);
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
      for (const apis of [api('v1beta1'), 'api/all=true', 'api/beta'])
        assert.equal(failures(withApis(apis, 'v1.34.3')), '');
    });

    it('for the release that gets the setting before the upgrade', () => {
      const running = { 'ctrl-1': 'v1.33.4' };
      assert.match(failures(withApis(api('v1beta1'), 'v1.34.3'), running), /v1alpha1 in Kubernetes v1.33.4/);
      assert.equal(failures(withApis(`${api('v1alpha1')},${api('v1beta1')}`, 'v1.34.3'), running), '');
    });

    it('for a value that is neither true nor false', () => {
      assert.match(failures(withApis('api/all=yes', 'v1.34.3')), /sets api\/all to neither true nor false/);
    });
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
    assert.doesNotMatch(failures(stack({ cluster: [{ machine: { files } }] })), /templates/);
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

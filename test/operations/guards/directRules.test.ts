import assert from 'node:assert/strict';
import { TalosError } from '../../../operations/src/clients/talos';
import { checkDirectUpdate } from '../../../operations/src/guards/directUpdate';
import { leave } from '../../../operations/src/lifecycle/steps';
import type { NextMachine, NodeTarget, StepChange } from '../../../operations/src/runtime/contract/contract';

import { Refusal, StepError } from '../../../operations/src/runtime/findings/refusal';
import { openStep } from '../../../operations/src/step/step';
import { configurationDigest } from '../../../operations/src/talosForm/digest';
import { deploy } from '../support/controllers';
import { nextMachine, NICS } from '../support/nextMachine';
import { cluster, RELEASE } from '../support/preflight';
import { addressOf, type World } from '../support/world';

const ON_W1 = { nodeSelector: { 'kubernetes.io/hostname': 'w1' } };
const MEDIA = { volumes: [{ name: 'media', hostPath: { path: '/var/mnt/media/' } }] };
const FAILURE = { path: 'talos.patches', message: 'w1 would not boot.', remedy: 'Remove it.', needsNewDisk: false };

/** What the stack file asks for. Default: a new VM for w1, which is like the present one. */
interface Wanted {
  name?: string;
  isRemoved?: true;
  node?: Partial<NodeTarget>;
  nextNode?: Partial<NodeTarget>;
  machine?: Partial<NextMachine>;
}

describe('the rules of a plan in a direct pulumi up', () => {
  let world: World;
  let live: string;

  beforeEach(() => {
    world = cluster();
    live = JSON.stringify({ machine: {} });
    world.talos.machineConfiguration = () => Promise.resolve(live);
    world.proxmox.answers.set('/version', { version: '9.0.1' });
    world.proxmox.answers.set('/access/permissions', { '/': { 'Sys.Console': 1 }, '/vms': { 'VM.Replicate': 1 } });
  });

  const codesOf = (error: unknown): unknown[] => {
    const refusal = error instanceof StepError ? error.refusal : error;
    if (!(refusal instanceof Refusal)) throw error;
    return refusal.findings.map(({ code }) => code);
  };

  /** The codes with which the first step refuses. */
  function firstStep({ name = 'w1', isRemoved, node, nextNode, machine }: Wanted = {}): Promise<unknown[]> {
    const { ctx, deps } = world.run('direct');
    const made = world.inputs(name, node);
    const inputs = { ...made, access: { ...made.access, linstor: { namespace: 'default', selector: 'app=linstor' } } };
    const next = {
      node: { ...inputs.node, ...nextNode },
      wantsDataDisk: node?.keepsDataDisk === true,
      machine: nextMachine({ configuration: live, ...machine }),
      appliedDigest: configurationDigest(live),
    };
    const change: StepChange = isRemoved ? { action: 'remove' } : { action: 'replace', next };
    const signOfUse = (address: string) =>
      Promise.resolve(address === '10.0.1.50' ? ({ kind: 'accepts', port: 22 } as const) : undefined);
    return world.clock.run(leave('turn', inputs, { ...ctx, change }, { ...deps, signOfUse })).then(() => [], codesOf);
  }

  const runs = (name: string, talos: string): void => {
    world.kubernetes.at(`/api/v1/nodes/${name}`).status.nodeInfo.osImage = `Talos (${talos})`;
  };

  function withUpgrader(): void {
    world.kubernetes.put('/apis/tuppr.home-operations.com/v1alpha1/talosupgrades/talos', {
      spec: { talos: { version: RELEASE.talos } },
    });
  }

  const CASES: [code: string, what: string, arrange: () => Wanted | void][] = [
    ['memory-too-small', 'more memory than the host has', () => ({ machine: { memory: 512 * 1024 } })],
    [
      'failing-configuration',
      'a patch with which the new disk does not boot',
      () => ({ machine: { failures: [{ ...FAILURE, needsNewDisk: true }] } }),
    ],
    ['address-in-use', 'the address of another device', () => ({ nextNode: { address: '10.0.1.50' } })],
    [
      'privileges-missing',
      'a token that may not create the next VM',
      () => ({ machine: { privileges: [{ path: '/vms/8011', privilege: 'VM.Allocate' }] } }),
    ],
    [
      'privileges-missing',
      'a token that may not restore the firewall',
      () => {
        for (const part of ['aliases', 'ipset']) world.proxmox.answers.set(`/firewall/${part}`, []);
        world.proxmox.answers.set('/firewall/options', { enable: 1 });
        world.proxmox.answers.set('/firewall/rules', [{ type: 'in', action: 'ACCEPT', source: '+sdn/lan' }]);
        return { machine: { usesFirewall: true } };
      },
    ],
    [
      'replication-target-offline',
      'a VM whose copies on an offline host cannot be deleted',
      () => void world.proxmox.memberships.of.set(8011, { replication: [{ id: '8011-0', target: 'pve2' }] }),
    ],
    [
      'vm-role-lost',
      'a VM that would be open to everyone',
      () =>
        void world.proxmox.memberships.of.set(8011, { access: [{ ugid: 'guest@pve', roleid: 'NoAccess' }] } as never),
    ],
    [
      'nic-renamed',
      'an image that renames a NIC which a patch names',
      () => {
        const mac = 'bc:24:11:00:00:01';
        const vm = world.proxmox.vms.get(8011)!;
        vm.config = { ...vm.config, net0: `virtio=${mac},bridge=vmbr0` };
        world.talos.links = () => Promise.resolve([{ name: 'ens18', mac }] as never);
        return { machine: { nics: { ...NICS, macs: [mac], patches: '[{"interface":"ens18"}]' } } };
      },
    ],
    [
      'boot-server-down',
      'a node that runs its only name server',
      () => {
        deploy(world, 'Deployment', 'dns', ['w1'], ON_W1);
        world.kubernetes.put('/api/v1/namespaces/default/services/dns', {
          metadata: { namespace: 'default' },
          spec: { selector: { app: 'dns' }, ports: [{ port: 53 }], externalIPs: ['10.0.2.53'] },
        });
        const servers = [{ host: '10.0.2.53', port: 53 }];
        return { machine: { bootNeeds: [{ what: 'names', setting: 'cluster.nameservers', servers, nodes: ['w1'] }] } };
      },
    ],
    [
      'pod-leaves-volume',
      'a pod that would run on another node without its data',
      () => {
        world.machine('w1').userVolumes = ['media'];
        world.pod('plex', 'w1', { spec: MEDIA });
        return { node: { keepsDataDisk: true } };
      },
    ],
    [
      'volume-in-use',
      'a machine that no longer mounts a volume with data',
      () => {
        const configuration = live;
        live += `\n---\n${JSON.stringify({ apiVersion: 'v1alpha1', kind: 'UserVolumeConfig', name: 'media' })}`;
        world.machine('w1').userVolumes = ['media'];
        world.pod('plex', 'w1', { spec: { ...MEDIA, ...ON_W1 } });
        return { node: { keepsDataDisk: true }, machine: { configuration } };
      },
    ],
    [
      'workload-cannot-return',
      'a workload that no node would take',
      () => void deploy(world, 'Deployment', 'a', ['w1'], { nodeSelector: { old: 'label' } }),
    ],
    [
      'linstor-controller-down',
      'a LINSTOR controller that is bound to the node',
      () => world.pod('controller', 'w1', { metadata: { labels: { app: 'linstor' } }, spec: ON_W1 }),
    ],
    [
      'linstor-no-target',
      'replicas that no other node can take',
      () => {
        for (const node of ['w1', 'w2', 'w3']) world.linstor.replica('pvc-1', node);
        world.linstor.placeCount = 3;
        return { isRemoved: true };
      },
    ],
    [
      'webhook-admits-itself',
      'a webhook that would have to admit its own successor',
      () => {
        deploy(world, 'Deployment', 'guard', ['w1']);
        world.kubernetes.put('/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/guard-x', {
          metadata: { namespace: 'default', labels: { 'kubernetes.io/service-name': 'guard' } },
          endpoints: [{ targetRef: { name: 'guard-0' } }],
        });
        const rules = [{ apiGroups: [''], operations: ['CREATE'], resources: ['pods'] }];
        world.kubernetes.put('/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations/guard', {
          webhooks: [{ name: 'guard', clientConfig: { service: { namespace: 'default', name: 'guard' } }, rules }],
        });
      },
    ],
    [
      'other-upgrader-disagrees',
      'a release that another upgrader would undo',
      () => (withUpgrader(), { machine: { release: { ...RELEASE, talos: 'v1.13.5' } } }),
    ],
    [
      'kubernetes-kind-removed',
      'an API server that could no longer read some objects',
      () => {
        world.inputs('c1');
        const { spec } = world.kubernetes.at('/api/v1/namespaces/kube-system/pods/kube-apiserver-c1');
        spec.containers = [{ image: `registry.k8s.io/kube-apiserver:${RELEASE.kubernetes}` }];
        world.kubernetes.put('/apis/scheduling.k8s.io/v1alpha2/namespaces/default/workloads/a', {});
        return { name: 'c1', machine: { release: { ...RELEASE, kubernetes: 'v1.37.0' } } };
      },
    ],
    [
      'endpoint-lost',
      'the removal of the control plane at which the others reach the API',
      () => {
        live = JSON.stringify({ cluster: { controlPlane: { endpoint: `https://${addressOf('c1')}:6443` } } });
        return { name: 'c1', isRemoved: true };
      },
    ],
    [
      'configuration-refused',
      'a configuration that Talos refuses',
      () => {
        runs('w1', 'v1.14.0');
        world.talos.applyConfiguration = () =>
          Promise.reject(new TalosError('other', 'code = InvalidArgument desc = unknown kind'));
        const configuration = `${live}\n---\n${JSON.stringify({ apiVersion: 'v1alpha1', kind: 'UnknownConfig' })}`;
        return { machine: { configuration, release: { ...RELEASE, talos: 'v1.14.0' } } };
      },
    ],
  ];

  for (const [code, what, arrange] of CASES) {
    it(`refuse ${what}, before the node is cordoned`, async () => {
      const wanted = arrange() ?? {};
      assert.deepEqual(await firstStep(wanted), [code]);
      assert.notEqual(world.node(wanted.name ?? 'w1').spec?.unschedulable, true);
    });

    it(`let a node that is down pass with ${what}`, async () => {
      const wanted = arrange() ?? {};
      world.ready(wanted.name ?? 'w1', false);
      assert.deepEqual(await firstStep(wanted), []);
    });
  }

  it('let a healthy node pass, also to a free address and with another endpoint', async () => {
    deploy(world, 'Deployment', 'shop', ['w1', 'w2']);
    world.proxmox.memberships.of.set(8011, { ha: {} });
    const privileges = [{ path: '/', privilege: 'Sys.Console' }];
    assert.deepEqual(await firstStep({ nextNode: { address: '10.0.1.51' }, machine: { privileges } }), []);
  });

  it('let a control plane leave once the others have another endpoint', async () => {
    const naming = (node: string) =>
      JSON.stringify({ cluster: { controlPlane: { endpoint: `https://${addressOf(node)}:6443` } } });
    world.talos.machineConfiguration = (address) => Promise.resolve(naming(address === addressOf('c1') ? 'c1' : 'c2'));
    assert.deepEqual(await firstStep({ name: 'c1', isRemoved: true }), []);
  });

  it('refuse a failing configuration for a running machine, unless it fails only on a new disk', async () => {
    const { ctx, deps } = world.run('direct');
    const step = await openStep('apply', world.inputs('w1'), ctx, deps);
    const update = (needsNewDisk: boolean): Promise<unknown[]> =>
      checkDirectUpdate(
        step,
        live,
        nextMachine({ configuration: live, failures: [{ ...FAILURE, needsNewDisk }] }),
      ).then(() => [], codesOf);
    assert.deepEqual([await update(false), await update(true)], [['failing-configuration'], []]);
  });
});

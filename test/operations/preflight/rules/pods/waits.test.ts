import assert from 'node:assert/strict';
import { DEFAULT_SETTINGS } from '../../../../../operations/src/runtime/contract/settings';
import { join } from '../../../../../operations/src/lifecycle/steps';
import { leave } from '../../../../../operations/src/migrations/storedProviders';
import { UpdateMemory } from '../../../../../operations/src/lifecycle/updateMemory';
import { onlyOn } from '../../../storage/world';
import { claim, deploy, dnsPod, of, STARTING } from '../../../support/controllers';
import { expectStepError } from '../../../support/expectStepError';
import { budget, change, cluster, preflight } from '../../../support/preflight';
import type { World } from '../../../support/world';

const NEVER = { disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1 };
const ON_W1 = { nodeSelector: { 'kubernetes.io/hostname': 'w1' } };
const NOT_READY = { conditions: [] };

const emptyDir = (name: string) => ({
  volumes: [{ name, emptyDir: {} }],
  containers: [{ name: 'main', volumeMounts: [{ name, mountPath: '/srv' }] }],
});

describe('the plan of an untidy cluster', () => {
  let world: World;

  beforeEach(() => void (world = cluster()));

  /** One line for each finding, an hour later. */
  const plan = async (settings = {}, changes = [change(world, 'w1')]) => {
    await world.clock.pass(3_600_000);
    const findings = await preflight(world, changes, { settings: { ...DEFAULT_SETTINGS, ...settings } });
    return findings
      .map(
        ({ severity, object, code, found, next }) =>
          `${severity} ${object}: '${code}': ${found} -> ${next?.text ?? 'nothing to do'}`,
      )
      .join('\n');
  };
  const node = (name: string) => world.kubernetes.at(`/api/v1/nodes/${name}`);
  const deleted = () => ({ deletionTimestamp: new Date(world.clock.now()).toISOString() });
  const instance = (n: number, role: string, more = {}) =>
    world.pod(`pg-${n}`, `w${n}`, {
      metadata: of('Cluster', 'pg', { 'cnpg.io/cluster': 'pg', 'cnpg.io/instanceRole': role }),
      ...more,
    });
  const database = (instances: number) => {
    for (let n = 1; n <= instances; n++) instance(n, n === 1 ? 'primary' : 'replica');
    budget(world, 'pg-primary', NEVER, {
      minAvailable: 1,
      selector: { matchLabels: { 'cnpg.io/instanceRole': 'primary' } },
    });
  };
  const web = (n: number, status: object) =>
    world.pod(`web-${n}`, `w${n + 1}`, { metadata: of('StatefulSet', 'web'), status });

  const attachment = (persistentVolumeName: string) =>
    world.kubernetes.put('/apis/storage.k8s.io/v1/volumeattachments/a', {
      spec: { nodeName: 'w1', attacher: 'iscsi', source: { persistentVolumeName } },
    });

  const silent: Record<string, () => void> = {
    'the attached volume of a pod': () => {
      deploy(world, 'Deployment', 'a', ['w1'], claim(world, 'a'));
      attachment('pv-a');
    },
    'a volume that its node is about to detach': () => {
      world.kubernetes.put('/api/v1/persistentvolumes/pv-a', { spec: { csi: { driver: 'iscsi', volumeHandle: '7' } } });
      node('w1').status.volumesAttached = [{ name: 'kubernetes.io/csi/iscsi^7' }];
      attachment('pv-a');
    },
    'a majority of a StatefulSet that can move': () => deploy(world, 'StatefulSet', 'a', ['w1', 'w1', 'w2']),
    'a minority of a StatefulSet that cannot move': () => deploy(world, 'StatefulSet', 'a', ['w1', 'w2', 'w3'], ON_W1),
    'a replica that waits for its node while another one serves': () =>
      deploy(world, 'Deployment', 'a', ['w1', 'w2'], ON_W1),
    'a healthy CloudNativePG database': () => database(3),
    'a pod that never started, whatever its budget allows': () => {
      web(0, STARTING);
      budget(world, 'web', { ...NEVER, currentHealthy: 0 });
    },
    'brokers of an operator whose budget can spare one': () => {
      for (const name of ['w1', 'w2', 'w3']) world.pod(name, name, { metadata: of('StrimziPodSet', 'web') });
      budget(world, 'web', { disruptionsAllowed: 1, currentHealthy: 3, desiredHealthy: 2, expectedPods: 3 });
    },
    'a runner whose local volume ends with its pod': () => {
      world.pod('runner', 'w1', { metadata: of('EphemeralRunner', 'runner') });
      claim(world, 'work');
      Object.assign(
        world.kubernetes.at('/api/v1/namespaces/default/persistentvolumeclaims/work').metadata,
        of('Pod', 'runner'),
      );
      const claimRef = { namespace: 'default', name: 'work' };
      world.kubernetes.put('/api/v1/persistentvolumes/pv-work', {
        spec: { local: { path: '/var/work' }, claimRef, persistentVolumeReclaimPolicy: 'Delete', ...onlyOn('w1') },
        status: { phase: 'Bound' },
      });
    },
    'an ended pod without a controller': () =>
      world.pod('old', 'w1', { metadata: { ownerReferences: [] }, status: { phase: 'Failed' } }),
    'a daemon of Rook that belongs to its node': () => deploy(world, 'Deployment', 'rook-ceph-exporter', ['w1'], ON_W1),
  };
  for (const [title, arrange] of Object.entries(silent))
    it(`has no finding for ${title}`, async () => {
      arrange();
      assert.equal(await plan(), '');
    });

  const reported: [string, RegExp, () => void][] = [
    [
      'blocks for the attachment of a volume that no longer exists',
      /^blocker VolumeAttachment a: 'attachment-left-over': .*no longer exists.*kubectl delete volumeattachment a$/,
      () => attachment('deleted'),
    ],
    [
      'blocks for an attachment that neither a pod nor the node knows',
      /^blocker VolumeAttachment a: 'attachment-left-over': .*no pod on w1/,
      () => {
        claim(world, 'a');
        attachment('pv-a');
      },
    ],
    [
      'warns about a majority of a StatefulSet that cannot move',
      /^warning StatefulSet default\/a: 'workload-quorum-lost': .*1 of its 3/,
      () => deploy(world, 'StatefulSet', 'a', ['w1', 'w1', 'w2'], ON_W1),
    ],
    [
      'blocks for a database with one instance',
      /^blocker .*'switchover-impossible'.*enablePDB: false/,
      () => database(1),
    ],
    [
      'blocks for a database with a broken replica',
      /^blocker .*'switchover-impossible'.*pg-2 on w2: not Ready/,
      () => {
        database(3);
        instance(2, 'replica', { status: NOT_READY });
      },
    ],
    [
      'blocks for a budget whose other pod has long been not Ready',
      /^blocker .*'budget-pods-broken'.*web-1 on w2: not Ready/,
      () => {
        web(0, {});
        web(1, NOT_READY);
        budget(world, 'web', { ...NEVER, expectedPods: 2 });
      },
    ],
    [
      'blocks for a pod that a finalizer keeps',
      /^blocker pod default\/a: 'pod-held-by-finalizer': .*x\/y.*kubectl patch pod -n default a/,
      () => world.pod('a', 'w1', { metadata: { ...deleted(), finalizers: ['x/y'] } }),
    ],
    [
      'blocks for a pod that does not stop',
      /^blocker .*'pod-stuck-terminating'.*--force$/,
      () => world.pod('a', 'w1', { metadata: deleted() }),
    ],
    [
      'blocks for a volume that does not detach',
      /^blocker VolumeAttachment a: 'attachment-stuck'/,
      () =>
        world.kubernetes.put('/apis/storage.k8s.io/v1/volumeattachments/a', {
          metadata: deleted(),
          spec: { nodeName: 'w1' },
        }),
    ],
    [
      'blocks for the only working CoreDNS pod',
      /^blocker Deployment kube-system\/coredns: 'last-ready-pod': .*b on w2/,
      () => {
        dnsPod(world, 'a', 'w1');
        dnsPod(world, 'b', 'w2', NOT_READY);
      },
    ],
    [
      'warns about a pod with a nodeName',
      /^warning .*pod-ignores-cordon.*$/,
      () => deploy(world, 'Deployment', 'a', ['w1'], { nodeName: 'w1' }),
    ],
    [
      'blocks if such a pod has a volume',
      /^blocker .*'writer-ignores-cordon'/,
      () => deploy(world, 'Deployment', 'a', ['w1'], { nodeName: 'w1', ...claim(world, 'a') }),
    ],
    [
      'warns once about pods that wait for a device of their node',
      /^warning Deployment default\/a: 'workload-down'.*$/,
      () =>
        deploy(world, 'Deployment', 'a', ['w1', 'w1'], {
          ...ON_W1,
          volumes: [{ name: 'gpu', hostPath: { path: '/dev/dri' } }],
        }),
    ],
    [
      'blocks for a pod whose node label is gone',
      /^blocker .*'workload-cannot-return': .*w1.*acceptMissing=default\/a/,
      () => deploy(world, 'Deployment', 'a', ['w1'], { nodeSelector: { old: 'label' } }),
    ],
    [
      'blocks for a pod whose only node stays cordoned',
      /^blocker .*'workload-cannot-return': .*cordon keeps it off w1/,
      () => {
        deploy(world, 'Deployment', 'a', ['w1'], ON_W1);
        node('w1').spec.unschedulable = true;
      },
    ],
    [
      'blocks for a StatefulSet that would not recreate its pod',
      /^blocker .*'workload-cannot-return': .*web-1 is not recreated/,
      () => {
        deploy(world, 'StatefulSet', 'web', ['w1', 'w1']);
        world.kubernetes.at('/apis/apps/v1/namespaces/default/statefulsets/web').spec.podManagementPolicy =
          'OrderedReady';
        web(0, NOT_READY);
      },
    ],
    [
      'blocks for data in an emptyDir, and does not name scratch space',
      /^blocker StatefulSet default\/metrics: 'empty-dir-data-lost'(?!.*default\/[ab]\b)/s,
      () => {
        deploy(world, 'Deployment', 'a', Array(6).fill('w1'), emptyDir('tmp'));
        deploy(world, 'Deployment', 'b', ['w1'], emptyDir('scratch'));
        deploy(world, 'StatefulSet', 'metrics', ['w1'], emptyDir('metrics-db'));
      },
    ],
  ];
  for (const [title, expected, arrange] of reported)
    it(title, async () => {
      arrange();
      assert.match(await plan(), expected);
    });

  it('names both the loss and the downtime of a workload that waits for its node', async () => {
    deploy(world, 'StatefulSet', 'a', ['w1'], { ...ON_W1, ...emptyDir('db') });
    assert.match(await plan(), /^blocker .*empty-dir-data-lost.*\nwarning .*down until w1/s);
  });

  it('leaves only the named budget to its operator', async () => {
    web(0, {});
    budget(world, 'web', NEVER);
    assert.match(await plan({ operatorBudgets: ['default/other'] }), /add default\/web to rollout.operatorBudgets/);
    assert.equal(await plan({ operatorBudgets: ['default/web'] }), '');
  });

  it('is ready for a dead node and the nodes after it, once its VM is off', async () => {
    node('w1').status.conditions = [{ type: 'Ready', status: 'Unknown' }];
    web(0, NOT_READY);
    web(1, {});
    budget(world, 'web', { ...NEVER, desiredHealthy: 2, expectedPods: 3 });
    const both = [change(world, 'w1'), change(world, 'w2')];
    assert.match(await plan({}, both), /^blocker node w1: 'kubelet-silent': .*Stop its VM/);
    world.proxmox.off.add(8011);
    assert.doesNotMatch(await plan({}, both), /blocker/);
  });

  it('blocks for what an earlier node of the upgrade served, until that is accepted', async () => {
    const { ctx, deps } = world.run('run');
    deploy(world, 'StatefulSet', 'web', ['w1', 'w2']);
    await world.clock.run(leave('turn', world.inputs('w2'), ctx, deps));
    await world.clock.run(join('turn', world.inputs('w2'), ctx, deps));
    world.kubernetes.writes.length = 0;
    node('w2').status.nodeInfo.osImage = 'Talos (v1.13.1)';
    web(1, NOT_READY);
    assert.match(await plan(), /^blocker default\/web: 'earlier-service-missing': .*1 of 2 pods Ready/);
    assert.equal(await plan({ acceptMissing: ['default/web'] }), '');
  });

  it('stops a plain update whose next VM lacks a device that the stack file has never described', async () => {
    Object.assign(world.proxmox.vms.get(8011)!, { config: { usb0: 'mapping=ups', usb1: 'mapping=zigbee' } });
    const { ctx, deps } = world.run('run');
    const update = (former: string[]) => {
      const devices = { next: { usb0: { mapping: 'zigbee' } }, former };
      return world.clock.run(
        leave(
          'turn',
          world.inputs('w1'),
          { ...ctx, change: { action: 'replace', next: { node: world.inputs('w1').node, devices } } },
          deps,
        ),
      );
    };
    await expectStepError(update([]), /mapping=ups[^]*acceptMissing=w1:usb0/);
    await update(['usbN ups']);
  });

  it('stops a plain update whose next VM lacks a PCI device', async () => {
    world.proxmox.datacenter.mappings?.set('gpu', ['pve1']);
    world.addWorker('w7');
    Object.assign(world.proxmox.vms.get(8017)!, { config: { hostpci0: 'mapping=gpu' } });
    node('w7').status.allocatable = { 'gpu.intel.com/i915': '1' };
    const { ctx, deps } = world.run('run');
    const inputs = world.inputs('w7');
    const update = (next: Record<string, { mapping: string }>) => {
      const memory = new UpdateMemory();
      memory.successors.set(inputs.node.name, { node: inputs.node, devices: { next, former: undefined } });
      return world.clock.run(leave('turn', inputs, { ...ctx, change: memory.changeFor(inputs.node) }, deps));
    };
    await expectStepError(update({}), /acceptMissing=w7:hostpci0,w7:gpu.intel.com\/i915/);
    await update({ hostpci0: { mapping: 'gpu' } });
  });
});

import { z } from 'zod';
import { pinnedImage } from './pins';
import { check } from './checks';
import { flag, form, oneOf, seconds, text, url, whole } from './scalars';

export const linstorShape = z
  .strictObject({
    url: url('https', 'http')
      .optional()
      .describe('Controller API. Absent: found in the cluster by namespace and selector.'),
    guardEnabled: flag
      .default(true)
      .describe('With false, a node is replaced without moving or checking its replicas, which can lose data.'),
    namespace: text.default('piraeus-datastore').describe('Namespace of the controller.'),
    controllerSelector: text
      .default('app.kubernetes.io/component=linstor-controller')
      .describe('Label selector of the controller.'),
    clientSecret: text
      .optional()
      .describe('Secret in that namespace with the client certificate, for a controller with `apiTLS`.'),
    storagePool: text
      .default('lvm-thick')
      .describe(
        'Storage pool whose replicas move to other nodes before a node is replaced, unless they are on a data disk that is kept.',
      ),
    alwaysEvacuate: flag
      .optional()
      .describe('Move the replicas away before each replacement, upgrade and reboot, also from a disk that is kept.'),
    placeCount: whole(1)
      .default(2)
      .describe('Replicas per volume in your storage classes. The cluster must have enough nodes for them.'),
    evacuationTimeout: seconds.default(45 * 60).describe('Seconds without progress while the replicas of a node move.'),
    settleTimeout: seconds.default(30 * 60).describe('Seconds without progress while storage becomes complete again.'),
  })
  .describe('LINSTOR storage. Absent: the cluster has none.');

const OPEN_FOR = { error: 'expected a time of at least 5m, like 4h' };

const maintenanceWindow = z.strictObject({
  cron: text.describe('When it opens: minute, hour, day, month and weekday, like `0 2 * * SUN`.'),
  duration: z
    .number(OPEN_FOR)
    .int(OPEN_FOR)
    .min(300, OPEN_FOR)
    .meta({ type: ['integer', 'string'] })
    .describe('Seconds that it stays open, or a time like `4h`.'),
  timeZone: form(/\S/, 'the name of a time zone, like Europe/Berlin or UTC').describe(
    'Time zone of `cron`, like `Europe/Berlin` or `UTC`.',
  ),
});

const alertLabel = form(/^[a-zA-Z_]\w*$/, 'the name of a label of Prometheus, like instance');

const silences = z
  .strictObject({
    service: form(/^[a-z0-9][a-z0-9-]*\/[a-z0-9][a-z0-9-]*$/, 'a Service, as NAMESPACE/NAME')
      .optional()
      .describe('Service of Alertmanager in the cluster, like `monitoring/alertmanager-operated`.'),
    port: whole(1, 65_535).default(9093).describe('Port of the pods of that Service.'),
    pathPrefix: form(/^\/[\w./-]*$/, 'a path, like /alertmanager')
      .optional()
      .describe('Route prefix of these pods, if they have one.'),
    url: url('https', 'http').optional().describe('Address of Alertmanager, instead of `service`.'),
    labels: z
      .array(alertLabel)
      .default(['node', 'instance'])
      .describe('An alert is silenced if one of these labels has the name or address of the node.'),
    alerts: z.array(text).default([]).describe('Names of further alerts to silence, whatever node they are about.'),
    match: z
      .record(alertLabel, text)
      .default({})
      .describe('Labels that each silenced alert must have, for an Alertmanager of several clusters.'),
  })
  .describe('Silences in Alertmanager for the node in progress. Absent: none.');

export const rollout = z
  .strictObject({
    drainTimeout: seconds.default(300).describe('Seconds without progress in one attempt to drain a node.'),
    drainAttempts: whole(1).default(3).describe('Attempts before the node is uncordoned again.'),
    evictUnmanagedPods: flag.default(false).describe('Evict pods without a controller, which are not recreated.'),
    expendableVolumes: z
      .array(
        form(
          /^([a-z0-9*][a-z0-9*-]*(\/[a-z0-9*][a-z0-9*.-]*|:\/.+)|(storageClass|persistentVolume):[a-z0-9*][a-z0-9*.-]*|snapshot:[\w-]+\/[\w-]+|(emptyDir|vmSnapshot|oneHost|disk):[\w*][\w*./:-]*)(@([0-9a-f]{8}|\*))?$/,
          'NAMESPACE/CLAIM, NAMESPACE:/PATH, storageClass:NAME, or the name that a blocker shows, with * for any text',
        ),
      )
      .default([])
      .describe(
        'Data that may be lost, by the name and id that its blocker shows or by a pattern, and LINSTOR snapshots that may be copied.',
      ),
    safeDrivers: z
      .array(form(/^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$/, 'the name of a CSI driver, like disk.csi.example.com'))
      .default([])
      .describe('CSI drivers unknown to prox-ops that keep no data on the disks of a replaced VM.'),
    acceptMissing: z
      .array(
        form(
          /^[a-z0-9][a-z0-9.-]*(\/[a-z0-9][a-z0-9.-]*|:\w[\w./-]*)$/,
          'a workload, as NAMESPACE/NAME; a device or CSI driver, as NODE:NAME; or a broken node, as node/NAME',
        ),
      )
      .default([])
      .describe(
        'What a run may continue without, as its message names it. `NODE:boot` lets it stop a node that will not boot again.',
      ),
    operatorBudgets: z
      .array(form(/^[a-z0-9][a-z0-9-]*\/[a-z0-9][a-z0-9.-]*$/, 'a PodDisruptionBudget, as NAMESPACE/NAME'))
      .default([])
      .describe('Budgets that allow no eviction, because their operator moves the pods of a cordoned node itself.'),
    acceptedCephWarnings: z
      .array(form(/^[A-Z][A-Z0-9_]*$/, 'the code of a warning of Ceph, like MON_DISK_LOW'))
      .default([])
      .describe('Warnings of Ceph that do not stop a rollout. Missing copies, OSDs and monitors always do.'),
    nodeReadyTimeout: seconds
      .default(600)
      .describe('Seconds until a new node is Ready, or since it last downloaded images.'),
    etcdTimeout: seconds.default(600).describe('Seconds for an etcd member to leave, and for a new one to catch up.'),
    snapshotDirectory: text
      .default('.prox-ops/snapshots')
      .describe('Directory for etcd snapshots. The default means `snapshots` in the private folder.'),
    healthTimeout: seconds.default(300).describe('Seconds without progress until all health checks must pass.'),
    healthCheckTimeout: seconds.default(30).describe('Seconds for one health check.'),
    healthPasses: whole(1).default(2).describe('Times in a row that each check must pass.'),
    healthTries: whole(1).default(3).describe('Attempts before the node counts as unhealthy.'),
    watchTime: whole(0).default(30).describe('Seconds that the checks keep running after a changed node is healthy.'),
    firstWatchTime: whole(0)
      .default(120)
      .describe('The same for the first node of each role and variant. Never shorter than `watchTime`.'),
    applyTimeout: seconds
      .default(60)
      .describe('Seconds for a machine to work with a new configuration. Then it gets the previous one back.'),
    checks: z.array(check).default([]).describe('Your own checks, which must pass before and after each node.'),
    networkProbe: flag
      .default(true)
      .describe('Test the pod network of a new node with a Job: DNS, services and other nodes.'),
    probeImage: form(
      /^[a-z0-9][a-z0-9.:-]*(\/[a-z0-9._-]+)+(:\w[\w.-]*|@sha256:[0-9a-f]{64}|:\w[\w.-]*@sha256:[0-9a-f]{64})$/,
      'an image with registry and tag or digest, like registry.example.net/agnhost:2.63.0',
    )
      .optional()
      .transform((image) => image ?? pinnedImage('agnhost'))
      .describe('Image of that Job: agnhost, or a copy of it. Default: the one in versions.yaml.'),
    maxRemediations: whole(0)
      .default(2)
      .describe('How often a new machine is rebooted if its node does not become Ready.'),
    rebootMode: oneOf('default', 'powercycle', 'force')
      .default('powercycle')
      .describe(
        'How Talos reboots a node, also after an upgrade. `powercycle` goes through the firmware and the boot loader. `default` uses kexec, which is faster, but hangs some hardware. `force` is `powercycle`, but does not stop the services of a stuck node first.',
      ),
    rollback: oneOf('automatic', 'manual')
      .default('automatic')
      .describe('Whether a node that does not become healthy is rolled back to its previous release.'),
    strategy: oneOf('auto', 'replace', 'in-place')
      .default('auto')
      .describe('How nodes are changed. `auto`: a node keeps its VM for new settings and patch releases.'),
    lockTimeout: whole(0).default(300).describe("Seconds to wait for another run that holds the stack's lock."),
    suspendFlux: z
      .array(form(/^([a-z0-9-]+\/)?[a-z0-9][a-z0-9.-]*$/, 'the name of a Kustomization, as NAME or NAMESPACE/NAME'))
      .default([])
      .describe('Flux Kustomizations to suspend during a rollout. Default namespace: flux-system.'),
    windows: z
      .array(maintenanceWindow)
      .default([])
      .describe('When `roll --unattended` may change nodes. None: at any time.'),
    silences: silences.optional(),
    leaseNamespace: text.default('kube-system').describe('Namespace of the rollout lease.'),
  })
  .describe('How nodes are changed.');

import { type Symptoms, VIP } from '../../world/symptoms';

/** A fault that the diagnosis has no cause for. Do not add one: these show whether it can do without. */
export interface UnknownFault {
  of: 'controlplane' | 'worker' | typeof VIP;
  symptoms: Symptoms;
  /** What the owner must read to find the cure. */
  fact: RegExp;
  /** A system shows that the system disk is damaged, so a new VM may be advised. */
  damagesDisk?: true;
}

const STRANGER = '02:00:00:aa:bb:cc';
const NO_NETWORK_PLUGIN =
  'container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized';

const notReady = (message: string): NonNullable<Symptoms['conditions']> => [
  { type: 'Ready', status: 'False', reason: 'KubeletNotReady', message },
];
const etcdWarns = (msg: string, fields: object): string =>
  JSON.stringify({ level: 'warn', ts: 'TIME', msg, ...fields });
const controller = (level: string, text: string, name: string, fields: string): string =>
  `TIME ${level} ${text} {"component": "controller-runtime", "controller": "${name}", ${fields}}`;

export const UNKNOWN_FAULTS = {
  'the API server runs out of memory': {
    of: 'controlplane',
    symptoms: {
      breaks: ['API server'],
      exits: { 'kube-apiserver': { reason: 'OOMKilled', exitCode: 137 } },
      kernel: ['err: Out of memory: Killed process 2811 (kube-apiserver) total-vm:4404820kB, anon-rss:2843712kB'],
    },
    fact: /Out of memory: Killed process 2811 \(kube-apiserver\)/,
  },
  'Talos kills the API server for memory': {
    of: 'controlplane',
    symptoms: {
      breaks: ['API server'],
      exits: { 'kube-apiserver': { reason: 'Error', exitCode: 137 } },
      logs: {
        'controller-runtime': [
          controller('WARN', 'Sending SIGKILL to cgroup', 'runtime.OOMController', '"cgroup": "/kubepods/burstable"'),
        ],
      },
    },
    fact: /OOMController: Sending SIGKILL/,
  },
  'the API server cannot write its audit log': {
    of: 'controlplane',
    symptoms: {
      breaks: ['API server'],
      exits: { 'kube-apiserver': { reason: 'Error', exitCode: 1 } },
      logs: {
        'kube-apiserver': [
          'E0110 10:02:11.120000 1 run.go:72] "command failed" err="ensureLogFile: open /var/log/audit/kube/kube-apiserver.log: permission denied"',
        ],
      },
    },
    fact: /kube-apiserver\.log: permission denied/,
  },
  'the disk under etcd is slow': {
    of: 'controlplane',
    symptoms: {
      breaks: ['API server'],
      services: { etcd: 'Running: Health check failed: context deadline exceeded' },
      exits: { 'kube-scheduler': { reason: 'Error', exitCode: 1 } },
      logs: {
        etcd: [
          etcdWarns('slow fdatasync', { took: '6.2s', 'expected-duration': '1s' }),
          etcdWarns('apply request took too long', { took: '4.9s', 'expected-duration': '100ms' }),
        ],
        'kube-scheduler': ['E0110 10:02:13.000100 1 server.go:337] "Leaderelection lost"'],
      },
    },
    fact: /slow fdatasync/,
  },
  'a firewall drops the peers of etcd': {
    of: 'controlplane',
    symptoms: {
      breaks: ['etcd'],
      services: { etcd: 'Running: Health check failed: context deadline exceeded' },
      logs: {
        etcd: [etcdWarns('prober detected unhealthy status', { error: 'dial tcp 127.251.0.12:2380: i/o timeout' })],
      },
    },
    fact: /:2380: i\/o timeout/,
  },
  'the agent of the pod network crashes': {
    of: 'worker',
    symptoms: { exits: { cni: { reason: 'Error', exitCode: 1 } } },
    fact: /kube-system\/cni-\d+.*exit code 1/,
  },
  'the pod network never starts': {
    of: 'worker',
    symptoms: { exits: { cni: { reason: 'Error', exitCode: 1 } }, conditions: notReady(NO_NETWORK_PLUGIN) },
    fact: /kube-system\/cni-\d+.*exit code 1/,
  },
  'the table of connections is full': {
    of: 'worker',
    symptoms: { breaks: ['kubelet'], kernel: ['warning: nf_conntrack: nf_conntrack: table full, dropping packet'] },
    fact: /table full, dropping packet/,
  },
  'the host starves the VM of CPU': {
    of: 'worker',
    symptoms: {
      conditions: notReady('PLEG is not healthy: pleg was last seen active 3m5s ago; threshold is 3m0s'),
      kernel: ['emerg: watchdog: BUG: soft lockup - CPU#2 stuck for 67s! [containerd:2210]'],
    },
    fact: /soft lockup/,
  },
  'pods have used up the watches of inotify': {
    of: 'worker',
    symptoms: {
      breaks: ['kubelet'],
      services: { kubelet: 'Running: Health check failed: Get "http://127.0.0.1:10248/healthz": connection refused' },
      logs: {
        kubelet: [
          '{"caller":"kubelet/kubelet.go:1686","msg":"Failed to start cAdvisor","err":"inotify_init: too many open files"}',
        ],
      },
    },
    fact: /inotify_init: too many open files/,
  },
  'the image store cannot be cleaned': {
    of: 'worker',
    symptoms: {
      conditions: [
        {
          type: 'DiskPressure',
          status: 'True',
          reason: 'KubeletHasDiskPressure',
          message: 'kubelet has disk pressure',
        },
      ],
      events: [{ reason: 'FreeDiskSpaceFailed', message: 'Failed to garbage collect required amount of images.' }],
    },
    fact: /FreeDiskSpaceFailed/,
  },
  'the key server of a volume is away': {
    of: 'worker',
    symptoms: {
      breaks: ['kubelet'],
      services: { kubelet: 'Waiting: Waiting for volume "u-longhorn" to be mounted' },
      volumes: { 'u-longhorn': 'error opening encrypted volume: failed to unseal: rpc error: code = Unavailable' },
    },
    fact: /failed to unseal/,
  },
  'the file system of /var is damaged': {
    of: 'worker',
    symptoms: {
      breaks: ['kubelet'],
      kernel: ['alert: XFS (sda4): Corruption of in-memory data (0x8) detected. Shutting down filesystem.'],
      volumes: { EPHEMERAL: 'error mounting: structure needs cleaning' },
    },
    fact: /XFS \(sda4\): Corruption/,
    damagesDisk: true,
  },
  'the system disk has medium errors': {
    of: 'controlplane',
    symptoms: {
      breaks: ['etcd', 'API server'],
      kernel: ['err: critical medium error, dev sda, sector 9437312 op 0x0:(READ) flags 0x0 phys_seg 1 prio class 2'],
      logs: {
        etcd: [
          '{"level":"fatal","ts":"TIME","msg":"failed to read WAL, cannot be repaired","error":"read /var/lib/etcd/member/wal/0000000000000012-00000000001a2b3c.wal: input/output error"}',
        ],
      },
    },
    fact: /0000000000000012-00000000001a2b3c\.wal: input\/output error/,
    damagesDisk: true,
  },
  'a volume of a pod has medium errors, and the storage of the system disk is away': {
    of: 'worker',
    symptoms: {
      breaks: ['kubelet'],
      kernel: [
        'err: critical medium error, dev sdaa, sector 10486800 op 0x0:(READ) flags 0x0 phys_seg 1 prio class 2',
        'err: sd 0:0:0:0: [sda] tag#88 timing out command, waited 180s',
        'err: I/O error, dev sda, sector 23072256 op 0x1:(WRITE) flags 0x29800 phys_seg 1 prio class 2',
      ],
    },
    fact: /timing out command/,
  },
  'the host kills the VM for memory': {
    of: 'worker',
    symptoms: { breaks: ['power'], hostMemory: 10 },
    fact: /needs 8\.0 GiB of memory/,
  },
  'the VM does not start': {
    of: 'worker',
    symptoms: { breaks: ['power'], tasks: { qmstart: 'start failed: hugepage allocation failed' } },
    fact: /hugepage allocation failed/,
  },
  'another device takes the address': {
    of: 'worker',
    symptoms: { breaks: ['network'], arp: STRANGER },
    fact: new RegExp(STRANGER),
  },
  'another device takes the VIP': {
    of: VIP,
    symptoms: { breaks: ['network'], arp: STRANGER },
    fact: new RegExp(STRANGER),
  },
} satisfies Record<string, UnknownFault>;

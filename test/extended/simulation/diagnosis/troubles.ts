import { KubernetesError, TalosError } from '@prox-ops/operations';
import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import type { EtcdStatus } from '@prox-ops/operations/clients/talosOutput';
import type { Cause } from '@prox-ops/operations/diagnosis/cause';
import type { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import type { Session } from '../../../simulation/world/session';

export interface Trouble {
  /** The node that has it. Absent: the whole cluster. */
  node?: string;
  /** It exists only while the Kubernetes API is up, or only while it is down. */
  only?: 'up' | 'down';
  /** The simulated world has it, so its way out can end it. The others are made by wrong answers of the clients. */
  isReal?: true;
  make: (site: ProxmoxHistory) => unknown;
}

const ADDRESSES = { c2: '127.251.0.2', w2: '127.251.0.12' };
type Node = keyof typeof ADDRESSES;

const inProxmox = (node: Node, ...commands: string[]): Trouble => ({
  node,
  isReal: true,
  make: (site) =>
    site.inProxmox(async () => {
      const id = node === 'c2' ? '102' : '112';
      for (const line of commands) await site.proxmox.console.run(line.replace('ID', id).split(' '));
    }),
});

function answering({ site: { world } }: ProxmoxHistory, change: (session: Session) => void): void {
  const { onSession } = world;
  world.onSession = (session) => (onSession(session), change(session));
}

const withoutProxmox = (failure: object): Trouble => ({
  make: ({ hosts }) => (hosts.send = () => Promise.reject(Object.assign(new Error('no connection'), failure))),
});

const withSite = (change: (site: ProxmoxSite) => Partial<ProxmoxSite>): Trouble => ({
  make: (site) =>
    answering(site, ({ proxmox }) => {
      const read = proxmox.site.bind(proxmox);
      proxmox.site = () => read().then((found) => ({ ...found, ...change(found) }));
    }),
});

const withThor = (more: object): Trouble => ({
  node: 'w2',
  ...withSite(({ hosts }) => ({ hosts: hosts.map((host) => (host.name === 'thor' ? { ...host, ...more } : host)) })),
});

const withEtcd = (more: Partial<EtcdStatus>): Trouble => ({
  make: (site) =>
    answering(site, ({ talos }) => {
      const { etcdStatus } = talos;
      talos.etcdStatus = (address) => etcdStatus(address).then((status) => ({ ...status, ...more }));
    }),
});

/** @param node undefined: all. @param requests default: all. */
function failTalos(site: ProxmoxHistory, node: Node | undefined, error: Error, requests = /./): void {
  answering(site, ({ talos }) => {
    for (const [name, ask] of Object.entries(talos as unknown as Record<string, (...args: unknown[]) => unknown>))
      if (requests.test(name))
        Object.assign(talos, {
          [name]: (...args: unknown[]) => (!node || args[0] === ADDRESSES[node] ? Promise.reject(error) : ask(...args)),
        });
  });
}

const SILENT = new TalosError('unreachable', 'no route to host');
const FOREIGN = new TalosError('foreign', 'x509: unknown authority');

function breakKubelet({ site: { world } }: ProxmoxHistory): void {
  const vm = world.machines.of('w2')!;
  vm.broken = 'kubelet';
  world.machines.restartKubelet(vm);
}

const onThor = (act: (byHand: ProxmoxHistory['proxmox']['byHand']) => void): Trouble => ({
  node: 'w2',
  make: (site) => site.inProxmox(() => act(site.proxmox.byHand)),
});

/** One way to bring about each row of the table. */
export const TROUBLES: Record<Cause['kind'], Trouble> = {
  'proxmox silent': withoutProxmox({ code: 'ETIMEDOUT' }),
  'token refused': {
    make: ({ hosts }) => (hosts.wrongAnswer = () => ({ status: 401, reason: 'invalid token', text: '' })),
  },
  'certificate authority': withoutProxmox({ code: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE' }),
  'certificate name': withoutProxmox({
    code: 'ERR_TLS_CERT_ALTNAME_INVALID',
    cert: { subjectaltname: 'DNS:pve.example.org' },
  }),
  'certificate time': withoutProxmox({ code: 'CERT_HAS_EXPIRED' }),
  'no quorum': withSite(() => ({ quorate: false })),
  'no third vote': withSite(({ hosts }) => ({
    quorate: false,
    hosts: hosts.slice(0, 2).map((host, index) => ({ ...host, online: index === 0 })),
  })),
  'host changed': {
    node: 'w2',
    isReal: true,
    make: async (site) => {
      await inProxmox('w2', 'qm stop ID').make(site);
      await site.inProxmox(() => site.proxmox.console.request('PUT', '/storage/local-lvm', { nodes: 'odin,loki' }));
    },
  },
  'host statistics': withThor({ isStale: true }),
  'host removed': onThor((byHand) => (byHand.killHost('thor'), byHand.removeHost('thor'))),
  'host lost': onThor(
    (byHand) => (byHand.killHost('thor'), byHand.removeHost('thor'), byHand.removeHostFolder('thor')),
  ),
  'host offline': onThor((byHand) => byHand.killHost('thor')),
  'host silent': { ...withThor({ online: false }), only: 'up' },
  'vm changed': inProxmox('w2', 'qm stop ID', 'qm set ID --lock migrate'),
  'disk changed': inProxmox('w2', 'qm stop ID', 'qm set ID --delete scsi1'),
  'vm missing': inProxmox('w2', 'qm stop ID', 'qm destroy ID'),
  'vm paused': inProxmox('w2', 'qm suspend ID'),
  'vm hibernates': inProxmox('w2', 'qm suspend ID --todisk 1'),
  'etcd too old': inProxmox('c2', 'qm snapshot ID monday', 'qm rollback ID monday'),
  'vm stopped': inProxmox('w2', 'qm stop ID'),
  'other authorities': { node: 'c2', make: (site) => failTalos(site, 'c2', FOREIGN) },
  'no configuration': {
    node: 'w2',
    make: (site) => {
      breakKubelet(site);
      failTalos(site, 'w2', FOREIGN, /^(?!maintenanceStatus)/);
      answering(site, ({ talos }) => {
        talos.maintenanceStatus = () => Promise.resolve({ stage: 'maintenance', ready: true, unmet: [] });
      });
    },
  },
  'machine silent': { node: 'w2', make: (site) => (breakKubelet(site), failTalos(site, 'w2', SILENT)) },
  'talos silent': { node: 'c2', only: 'up', make: (site) => failTalos(site, 'c2', SILENT) },
  'etcd member down': {
    node: 'c2',
    make: (site) => failTalos(site, 'c2', new TalosError('other', 'etcd is not running'), /^etcd/),
  },
  'etcd full': withEtcd({ errors: 'memberID:1 alarm:NOSPACE', size: 2.1e9, used: 2.1e8 }),
  'etcd nearly full': withEtcd({ size: 1.9e9, used: 2.1e8 }),
  'no leader': { ...withEtcd({ leader: '0', errors: 'etcdserver: no leader' }), only: 'down' },
  'api server down': {
    node: 'c2',
    isReal: true,
    make: ({ site }) => (site.world.machines.of('c2')!.broken = 'API server'),
  },
  'api refuses': {
    only: 'down',
    make: (site) =>
      answering(site, ({ apiServers, kubernetes }) => {
        const refuse = () => Promise.reject(new KubernetesError(401, 'Unauthorized', 'Unauthorized', 'GET'));
        Object.assign(apiServers, { refuses: () => Promise.resolve(true) });
        Object.assign(kubernetes, { get: refuse, list: refuse });
      }),
  },
  'api silent': { only: 'down', make: (site) => failTalos(site, undefined, SILENT) },
  unregistered: { node: 'w2', only: 'up', isReal: true, make: ({ site }) => site.world.api.remove('/api/v1/nodes/w2') },
  'not ready': { node: 'w2', only: 'up', isReal: true, make: breakKubelet },
  pressure: {
    node: 'w2',
    only: 'up',
    isReal: true,
    make: ({ site: { world } }) => {
      const vm = world.machines.of('w2')!;
      vm.broken = 'memory';
      world.machines.restartKubelet(vm);
    },
  },
};

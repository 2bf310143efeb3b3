import { KubernetesError } from '@prox-ops/operations/clients/kubernetes';
import { type Linstor, LinstorUnreachable } from '@prox-ops/operations/systems/linstor/client/client';
import { TalosError } from '@prox-ops/operations/clients/talos';
import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import type { EtcdStatus } from '@prox-ops/operations/clients/talosOutput';
import type { CauseKind } from '@prox-ops/operations/runtime/findings/causeKinds';
import { createAuthority, issue } from '../../../../lab/world/certificates.js';
import type { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import type { OutsideService } from '../../../simulation/world/outside';
import type { Session } from '../../../simulation/world/session';
import type { Vm } from '../../../simulation/world/vm';

export interface Trouble {
  /** A node that can have it. Absent: it is one of the whole cluster. */
  node?: string;
  /** It exists only while the Kubernetes API is up, or only while it is down. */
  only?: 'up' | 'down';
  /** A run is unfinished, so its lease and the pending release decide which commands are blocked. */
  isInRollout?: true;
  /** Workers cannot have it. */
  ofControlPlanes?: true;
  /** @returns a function for what the simulated world cannot end: wrong answers of the clients, or another folder. */
  make: (site: ProxmoxHistory, nodes: string[]) => Promise<End | void> | End | void;
}

export type End = () => void;

export const vmIdOf = (node: string): number => (node.startsWith('c') ? 100 : 110) + Number(node.slice(1));
const addressOf = (node: string): string => `127.251.0.${vmIdOf(node) - 100}`;
const hostOf = (node: string): string => ['odin', 'thor', 'loki'][Number(node.slice(1)) - 1]!;
const hostsOf = (nodes: string[]): string[] => [...new Set(nodes.map(hostOf))];

/** Each command is run for all nodes before the next one. */
const inProxmox = (node: string, ...commands: string[]): Trouble => ({
  node,
  make: (site, nodes) =>
    site.inProxmox(async () => {
      for (const line of commands)
        for (const one of nodes) await site.proxmox.console.run(line.replace('ID', `${vmIdOf(one)}`).split(' '));
    }),
});

function answering({ site: { world } }: ProxmoxHistory, change: (session: Session) => void): End {
  const { onSession } = world;
  world.onSession = (session) => (onSession(session), change(session));
  return () => void (world.onSession = onSession);
}

const withoutProxmox = (failure: object): Trouble => ({
  make: ({ hosts }) => {
    const send = hosts.send.bind(hosts);
    hosts.send = () => Promise.reject(Object.assign(new Error('no connection'), failure));
    return () => void (hosts.send = send);
  },
});

const withSite = (change: (site: ProxmoxSite, nodes: string[]) => Partial<ProxmoxSite>): Trouble => ({
  make: (site, nodes) =>
    answering(site, ({ proxmox }) => {
      const read = proxmox.site.bind(proxmox);
      proxmox.site = () => read().then((found) => ({ ...found, ...change(found, nodes) }));
    }),
});

const withHosts = (more: object): Trouble => ({
  node: 'w2',
  ...withSite(({ hosts }, nodes) => ({
    hosts: hosts.map((host) => (hostsOf(nodes).includes(host.name) ? { ...host, ...more } : host)),
  })),
});

const withEtcd = (more: Partial<EtcdStatus>): Trouble => ({
  make: (site) =>
    answering(site, ({ talos }) => {
      const { etcdStatus } = talos;
      talos.etcdStatus = (address) => etcdStatus(address).then((status) => ({ ...status, ...more }));
    }),
});

/** @param nodes empty: all. */
function failTalos(site: ProxmoxHistory, nodes: string[], error: Error): End {
  const fails = (address: unknown) => nodes.length === 0 || nodes.some((node) => addressOf(node) === address);
  return answering(site, ({ talos }) => {
    for (const [name, ask] of Object.entries(talos as unknown as Record<string, (...args: unknown[]) => unknown>))
      Object.assign(talos, { [name]: (...args: unknown[]) => (fails(args[0]) ? Promise.reject(error) : ask(...args)) });
  });
}

function withoutApi(site: ProxmoxHistory, isRefused = false): End {
  return answering(site, ({ apiServers, kubernetes }) => {
    const refuse = () => Promise.reject(new KubernetesError(401, 'Unauthorized', 'Unauthorized', 'GET'));
    Object.assign(apiServers, { notReady: () => Promise.resolve(isRefused ? 'Unauthorized' : 'no answer') });
    Object.assign(apiServers, { refuses: () => Promise.resolve(isRefused) });
    if (isRefused) Object.assign(kubernetes, { get: refuse, list: refuse });
  });
}

const all =
  (...ends: End[]): End =>
  () =>
    ends.toReversed().forEach((end) => end());

const SILENT = new TalosError('unreachable', 'no route to host');
const FOREIGN = new TalosError('foreign', 'x509: unknown authority');
const TOO_EARLY = new TalosError(
  'foreign',
  'tls: failed to verify certificate: x509: certificate has expired or is not yet valid: current time 2020-01-01T00:00:00Z is before 2027-01-01T00:00:00Z',
);

type Machines = ProxmoxHistory['site']['world']['machines'];

const inMachine = (node: string, act: (vm: Vm, machines: Machines) => void): Trouble => ({
  node,
  make: ({ site: { world } }, nodes) => nodes.forEach((one) => act(world.machines.of(one)!, world.machines)),
});

const withKubelet = (defect: Vm['broken']): Trouble => ({
  only: 'up',
  ...inMachine('w2', (vm, machines) => ((vm.broken = defect), machines.restartKubelet(vm))),
});

function hang(vm: Vm, machines: Machines): void {
  machines.reboot(vm);
  vm.broken = 'boot';
}

/** The nodes boot while they cannot reach this. Only a new machine needs a registry. */
const without = (service: OutsideService): Trouble => ({
  node: 'w2',
  make: async (site, nodes) => {
    const { machines } = site.site.world;
    machines.outside.lose(service);
    await site.inProxmox(() => {
      for (const vm of nodes.map((node) => machines.of(node)!)) {
        machines.outside.forgetImages(vm);
        machines.reboot(vm);
      }
    });
    return () => machines.outside.restore();
  },
});

const onHosts = (...acts: ('killHost' | 'removeHost' | 'removeHostFolder')[]): Trouble => ({
  node: 'w2',
  make: (site, nodes) =>
    site.inProxmox(() => hostsOf(nodes).forEach((host) => acts.forEach((act) => site.proxmox.byHand[act](host)))),
});

export const BROKEN_TALOS = 'v1.12.5';

/** The run stops at the first of the nodes. */
async function upgradeToBrokenTalos(site: ProxmoxHistory, nodes: string[]): Promise<void> {
  const { machines } = site.site.world;
  const boot = machines.boot.bind(machines);
  machines.spoil = () => undefined;
  machines.boot = (vm) => ((vm.broken = vm.release.talos === BROKEN_TALOS ? 'boot' : undefined), boot(vm));
  await site.run(['release', BROKEN_TALOS, '--kubernetes', 'v1.34.1']);
  await site.run(['roll', '--nodes', nodes.join()]);
}

/** The errors of the clients do not say what is wrong. */
async function expireCertificates(site: ProxmoxHistory): Promise<End> {
  const { crt, key } = await issue(await createAuthority({ commonName: 'simulated', algorithm: 'ecdsa' }), {
    commonName: 'admin',
    client: true,
    days: -9999,
  });
  const [user, ca] = [{ 'client-certificate-data': btoa(crt), 'client-key-data': btoa(key) }, btoa(crt)];
  const { backend } = site.site;
  backend.credentials = {
    talosconfig: JSON.stringify({ context: 'a', contexts: { a: { ca, crt: btoa(crt), key: btoa(key) } } }),
    kubeconfig: JSON.stringify({
      'current-context': 'a',
      contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
      clusters: [{ name: 'a', cluster: { server: 'https://127.251.0.9:6443', 'certificate-authority-data': ca } }],
      users: [{ name: 'a', user }],
    }),
  };
  const ends = [failTalos(site, [], new TalosError('other', 'write: broken pipe')), withoutApi(site, true)];
  return all(...ends, () => (backend.credentials = undefined));
}

/** One way to bring about each row of the table. */
/** LINSTOR's list of satellites or of replicas gets other entries. */
const inLinstor = <List extends 'nodes' | 'resources'>(
  list: List,
  change: (found: Awaited<ReturnType<Linstor[List]>>) => unknown,
): Trouble => ({
  only: 'up',
  make: (site) =>
    answering(site, (session) => {
      const linstor = session.linstor!;
      const read = async (): Promise<unknown> => {
        const found = structuredClone(await linstor[list]());
        change(found as never);
        return found;
      };
      session.linstor = { ...linstor, [list]: read };
    }),
});

const ofSatellite = (fields: object): Trouble =>
  inLinstor('nodes', (nodes) =>
    Object.assign(
      nodes.find(({ name }) => name === 'w2')!,
      fields,
    ),
  );

const ofReplica = (disk_state: string, connection?: string): Trouble =>
  inLinstor('resources', (resources) => {
    const replica = resources.find(({ name, node_name }) => name === 'pvc-db' && node_name === 'w2')!;
    replica.volumes![0]!.state = { disk_state };
    if (connection) replica.layer_object!.drbd!.connections = { w1: { connected: false, message: connection } };
  });

export const TROUBLES: Record<CauseKind, Trouble> = {
  'proxmox silent': withoutProxmox({ code: 'ETIMEDOUT' }),
  'token refused': {
    make: ({ hosts }) => {
      const { wrongAnswer } = hosts;
      hosts.wrongAnswer = () => ({ status: 401, reason: 'invalid token', text: '' });
      return () => void (hosts.wrongAnswer = wrongAnswer);
    },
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
  'clock wrong': { make: (site) => failTalos(site, [], TOO_EARLY) },
  'certificates expired': { only: 'down', make: expireCertificates },
  'state outdated': {
    make: async (site) => {
      const { backend } = site.site;
      const folder = () => ({ entries: structuredClone(backend.entries), text: site.text });
      const use = ({ entries, text }: ReturnType<typeof folder>) =>
        void ([backend.entries, site.text] = [entries, text]);
      const second = folder();
      await site.run(['release', 'v1.12.5', '--kubernetes', 'v1.34.1']);
      await site.run(['roll']);
      const first = folder();
      use(second);
      return () => use(first);
    },
  },
  'machines silent': {
    make: ({ site: { world } }) => ['w1', 'w2'].forEach((node) => hang(world.machines.of(node)!, world.machines)),
  },
  'etcd quorum lost': {
    only: 'down',
    make: (site) =>
      inProxmox('', 'qm suspend ID').make(site, site.site.world.machines.of('c2') ? ['c1', 'c2'] : ['c1']),
  },
  'etcd lost': {
    only: 'down',
    make: (site) =>
      inProxmox('', 'qm stop ID', 'qm destroy ID').make(
        site,
        site.site.world.machines.of('c2') ? ['c1', 'c2'] : ['c1'],
      ),
  },
  'host changed': {
    node: 'w2',
    make: async (site, nodes) => {
      await inProxmox('', 'qm stop ID').make(site, nodes);
      const others = ['odin', 'thor', 'loki', 'frey'].filter((host) => !hostsOf(nodes).includes(host));
      const storage = nodes.some((node) => node.startsWith('c')) ? 'ceph' : 'local-lvm';
      await site.inProxmox(() => site.proxmox.console.request('PUT', `/storage/${storage}`, { nodes: others.join() }));
    },
  },
  'host statistics': withHosts({ isStale: true }),
  'host removed': onHosts('killHost', 'removeHost'),
  'host lost': onHosts('killHost', 'removeHost', 'removeHostFolder'),
  'host offline': onHosts('killHost'),
  'host silent': { ...withHosts({ online: false }), only: 'up' },
  'storage full': {
    node: 'w2',
    ...withSite(({ storages }, nodes) => ({
      storages: storages.map((one) => (hostsOf(nodes).includes(one.host) ? { ...one, free: 0 } : one)),
    })),
  },
  'vm in backup': inProxmox('w2', 'qm set ID --lock backup'),
  'vm changed': inProxmox('w2', 'qm stop ID', 'qm set ID --lock migrate'),
  'disk changed': {
    node: 'w2',
    make: async (site, nodes) => {
      await inProxmox('', 'qm stop ID').make(site, nodes);
      for (const node of nodes)
        await inProxmox('', `qm set ID --delete ${node.startsWith('w') ? 'scsi1' : 'scsi0'}`).make(site, [node]);
    },
  },
  'disk lost': {
    node: 'w2',
    make: async (site, nodes) => {
      await inProxmox('', 'qm stop ID', 'qm set ID --scsi5 local-lvm:4').make(site, nodes);
      const { vms, volumes } = site.proxmox.site;
      for (const { config, host } of nodes.map((node) => vms.find(vmIdOf(node))!))
        volumes.free(volumes.get(config['scsi5']!.split(',')[0]!, host));
    },
  },
  'storage unavailable': {
    node: 'w2',
    make: (site, nodes) => {
      const { byHand } = site.proxmox;
      const storage = nodes.some((node) => node.startsWith('c')) ? 'ceph' : 'local-lvm';
      return site.inProxmox(() => hostsOf(nodes).forEach((host) => byHand.failStorage(host, storage)));
    },
  },
  'volume unavailable': {
    node: 'w2',
    make: ({ proxmox }, nodes) =>
      nodes.forEach(
        (node) => (proxmox.site.vms.find(vmIdOf(node))!.config['ide0'] = 'local:iso/deleted.iso,media=cdrom'),
      ),
  },
  'vm missing': inProxmox('w2', 'qm stop ID', 'qm destroy ID'),
  'vm paused': inProxmox('w2', 'qm suspend ID'),
  'vm hibernates': inProxmox('w2', 'qm suspend ID --todisk 1'),
  'etcd too old': { ...inProxmox('c2', 'qm snapshot ID monday', 'qm rollback ID monday'), ofControlPlanes: true },
  'vm stopped': inProxmox('w2', 'qm stop ID'),
  'release does not boot': { node: 'w2', isInRollout: true, make: upgradeToBrokenTalos },
  'release reverted': {
    isInRollout: true,
    node: 'w2',
    only: 'up',
    make: async (site, nodes) => {
      await upgradeToBrokenTalos(site, nodes);
      const { machines } = site.site.world;
      for (const vm of machines.vms.values()) if (vm.broken) machines.revert(vm);
    },
  },
  'other address': {
    node: 'w2',
    only: 'up',
    make: (site, nodes) => {
      const report = (last: string): void => {
        for (const node of nodes) {
          const addresses = [{ type: 'InternalIP', address: addressOf(node).replace(/\d+$/, last) }];
          site.site.world.api.change(`/api/v1/nodes/${node}`, { status: { addresses } });
        }
      };
      report('2$&');
      return all(failTalos(site, nodes, SILENT), () => report('$&'));
    },
  },
  'other authorities': { node: 'c2', ofControlPlanes: true, make: (site, nodes) => failTalos(site, nodes, FOREIGN) },
  'no configuration': inMachine(
    'w2',
    (vm, machines) => (machines.reboot(vm), Object.assign(vm, { stage: 'maintenance', bootId: 'wiped' })),
  ),
  'no gateway': without('gateway'),
  'no name server': without('name server'),
  'no time': without('time'),
  'no registry': without('registry'),
  'machine silent': {
    node: 'w2',
    make: async (site, nodes) => {
      // The advice for a VM that has just been started changes within minutes.
      await site.inProxmox(() => site.site.world.clock.delay(15 * 60_000));
      await inMachine('w2', hang).make(site, nodes);
    },
  },
  'talos silent': {
    node: 'c2',
    only: 'up',
    ofControlPlanes: true,
    make: (site, nodes) => failTalos(site, nodes, SILENT),
  },
  'etcd member down': { ...inMachine('c2', (vm) => (vm.hasOldEtcd = vm.name.startsWith('c'))), ofControlPlanes: true },
  'etcd full': withEtcd({ errors: 'memberID:1 alarm:NOSPACE', size: 2.1e9, used: 2.1e8 }),
  'etcd nearly full': withEtcd({ size: 1.9e9, used: 2.1e8 }),
  'no leader': {
    only: 'down',
    make: async (site) =>
      all((await withEtcd({ leader: '0', errors: 'etcdserver: no leader' }).make(site, []))!, withoutApi(site)),
  },
  'api server down': {
    ...inMachine('c2', (vm) => (vm.broken = vm.name.startsWith('c') ? 'API server' : undefined)),
    ofControlPlanes: true,
  },
  'api refuses': { only: 'down', make: (site) => withoutApi(site, true) },
  'api silent': { only: 'down', make: (site) => all(failTalos(site, [], SILENT), withoutApi(site)) },
  unregistered: {
    node: 'w2',
    only: 'up',
    make: ({ site }, nodes) => nodes.forEach((node) => site.world.api.remove(`/api/v1/nodes/${node}`)),
  },
  'leftover node': {
    node: 'w2-old',
    only: 'up',
    make: ({ site: { world } }, nodes) => {
      for (const node of nodes.map((name) => name.slice(0, 2))) {
        const { spec, status } = world.api.at(`/api/v1/nodes/${node}`);
        const conditions = [{ type: 'Ready', status: 'Unknown' }];
        world.api.put(`/api/v1/nodes/${node}-old`, { spec, status: { ...status, conditions } });
      }
    },
  },
  'not ready': withKubelet('kubelet'),
  pressure: withKubelet('memory'),
  'linstor silent': inLinstor('nodes', () => {
    throw new LinstorUnreachable('the LINSTOR controller did not answer');
  }),
  'satellite offline': ofSatellite({ connection_status: 'OFFLINE' }),
  'satellite flagged': ofSatellite({ flags: ['EVACUATE'] }),
  'satellite leftover': inLinstor('nodes', (nodes) =>
    nodes.push({ name: 'c1', type: 'SATELLITE', connection_status: 'OFFLINE' }),
  ),
  'split brain': ofReplica('UpToDate', 'StandAlone'),
  'replicas disconnected': ofReplica('UpToDate', 'Connecting'),
  'replicas syncing': ofReplica('SyncTarget(12.00%)'),
  'replica failed': ofReplica('Diskless'),
};

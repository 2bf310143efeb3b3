import type { Any } from '../../world/apiServer';
import type { Symptoms } from '../../world/symptoms';
import { crashing } from '../../world/talosReports';
import type { World } from '../../world/world';
import type { ProxmoxHistory } from '../proxmoxHistory';

type Undo = () => void;

/** Gives a node a fault at once, so a run may call it. @returns its repair. */
export function inject(site: ProxmoxHistory, node: string, symptoms: Symptoms): Undo {
  const { world } = site.site;
  const { machines } = world;
  const { breaks = [] } = symptoms;
  const follow = (): void => {
    const vm = machines.of(node);
    machines.followUplinks();
    if (vm?.stage === 'running' && (breaks.includes('kubelet') || breaks.includes('etcd')))
      machines.restartServices(vm);
  };
  machines.symptoms.set(node, symptoms);
  const undo = [inProxmox(site, node, symptoms), inKubernetes(world, node, symptoms)];
  follow();
  return () => {
    machines.symptoms.delete(node);
    for (const one of undo) one();
    follow();
    const vm = machines.of(node);
    if (vm?.stage === 'running') machines.restartKubelet(vm);
  };
}

function inProxmox({ proxmox, site }: ProxmoxHistory, node: string, symptoms: Symptoms): Undo {
  const { tasks = {}, hostMemory, breaks = [] } = symptoms;
  const vm = site.world.machines.of(node);
  const host = vm && proxmox.site.hosts.find(vm.host);
  if (!host) return () => undefined;
  if (breaks.includes('power')) proxmox.byHand.stop(vm.vmId);
  for (const [type, status] of Object.entries(tasks))
    proxmox.site.tasks.fork({ node: vm.host, type, id: String(vm.vmId), user: 'root@pam' }, () => {
      throw new Error(status);
    });
  const { memory } = host;
  if (hostMemory !== undefined) host.memory = hostMemory * 2 ** 30;
  return () => void (host.memory = memory);
}

function inKubernetes({ api, clock }: World, node: string, symptoms: Symptoms): Undo {
  const { conditions = [], exits = {}, events = [] } = symptoms;
  const now = new Date(clock.now()).toISOString();
  const podOf = (workload: string): Any =>
    api
      .all('/api/v1/pods')
      .find(({ metadata, spec }) => spec.nodeName === node && metadata.name.startsWith(`${workload}-`));
  const showConditions = (): void => {
    const path = `/api/v1/nodes/${node}`;
    const present: Any[] = api.at(path)?.status.conditions ?? [];
    const isShown = conditions.every(({ reason }) => present.some((one) => one.reason === reason));
    // Only a kubelet that runs reports them.
    if (isShown || present[0]?.status !== 'True') return;
    const all = [...present, ...conditions.map((one) => ({ ...one, lastTransitionTime: now }))];
    api.change(path, { status: { conditions: [...new Map(all.map((one) => [one.type, one])).values()] } });
  };
  const showExits = (): void => {
    for (const [workload, exit] of Object.entries(exits)) {
      const { metadata, status } = podOf(workload) ?? {};
      if (status?.conditions[0]?.status !== 'True') continue;
      const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;
      api.change(path, { status: crashing(workload, exit, clock.now()) });
    }
  };
  const paths = events.map(({ pod, ...event }, index) => {
    const { name = node, namespace, uid } = pod === undefined ? {} : podOf(pod).metadata;
    const path = `/api/v1/namespaces/${namespace ?? 'default'}/events/${name}.${index}`;
    const involvedObject = { kind: pod === undefined ? 'Node' : 'Pod', name, namespace, uid };
    api.put(path, { ...event, type: 'Warning', involvedObject, source: { host: node }, lastTimestamp: now, count: 5 });
    return path;
  });
  showConditions();
  showExits();
  const stops = [api.follow('/api/v1/nodes', showConditions), api.follow('/api/v1/pods', showExits)];
  return () => {
    for (const stop of stops) stop();
    for (const path of paths) api.remove(path);
  };
}

import { editStack, release } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { production } from '../support/stack-files';
import { FASTEST, REALISTIC } from '../../lab/world/durations';
import { testNetwork } from '../support/network';
import { cheapest, costOf, costOfNode, costTable, type Cost } from './cost';
import { measureFloor, WITHOUT_RECORD } from './floor';
import { succeeded } from './report';

const BASE = 118;
/** Large clusters are measured once, because one run takes minutes. */
const repeatsFor = (size: number) => (size > 15 ? 1 : 3);
/** Two workers of the production cluster. */
export const REPLACED = ['k8s-work-1', 'k8s-work-2'];

/**
 * Measures commands in a cluster of `size` nodes whose machines do everything at once, and compares them with the
 * engine's floor.
 */
export async function speed(size: number): Promise<string> {
  const repeats = repeatsFor(size);
  return withCluster(size, async (engine, build) => {
    const proxOps = (...args: string[]) => cheapest(repeats, () => succeeded(engine.proxOps(...args)));
    const { stdout } = await succeeded(engine.pulumi(['stack', 'export']));
    const { deployment } = JSON.parse(stdout) as { deployment: { resources: object[] } };
    const floor = await measureFloor(engine, deployment.resources.length, repeats);
    const preview = await cheapest(repeats, () => succeeded(engine.pulumi(['preview'])));
    const [help, status, health] = [await proxOps('--help'), await proxOps('status'), await proxOps('health')];
    await release(engine, 'v1.12.4');
    const plan = await proxOps('plan');
    const node = await costOfNode(engine.begin('roll', '--yes', '--json', '--nodes', ...REPLACED));
    const table = costTable([
      ['prox-ops --help', help, floor.preview],
      ['prox-ops status', status, floor.preview],
      ['prox-ops health', health, floor.preview],
      ['pulumi preview', preview, floor.preview],
      ['prox-ops plan', plan, floor.preview],
      ['replacement of a node', node, floor.replacement],
      ['prox-ops up, first build', build, floor.build],
    ]);
    return `${table}\n${size} nodes, ${deployment.resources.length} resources.`;
  });
}

/** Builds a cluster of `size` nodes whose machines do everything at once. */
export async function withCluster<T>(size: number, act: (engine: EngineLab, build: Cost) => Promise<T>): Promise<T> {
  // The heartbeats of many kubelets would fill a small machine. Their interval depends on this value at the start.
  const durations = { ...FASTEST, ...(size > 15 && { kubelet: REALISTIC.kubelet }) };
  const rollout = { strategy: 'replace' };
  const engine = await EngineLab.start({ base: BASE, nodes: Object.keys(production().nodes), rollout, durations });
  try {
    addWorkers(engine, BASE, size);
    const build = await costOf(() => succeeded(engine.proxOpsWith(WITHOUT_RECORD, 'up')));
    await engine.lab.armed();
    durations.kubelet = FASTEST.kubelet;
    return await act(engine, build);
  } finally {
    await engine.close();
  }
}

/** Adds small workers to the production cluster, until it has `size` nodes. */
export function addWorkers(engine: EngineLab, base: number, size: number): void {
  const { nodes, proxmox } = production();
  const network = testNetwork(base);
  editStack(engine, (document, path) => {
    for (let index = Object.keys(nodes).length; index < size; index++) {
      const hardware = { cores: 1, memory: 2048, disk: 10, dataDisk: 0 };
      const host = proxmox.hosts[index % proxmox.hosts.length]?.name;
      const place = { role: 'worker', vmId: 20_000 + index, host, address: network.map(`10.20.67.${index + 15}`) };
      document.setIn([...path, `k8s-work-${index + 100}`], document.createNode({ ...place, hardware }));
    }
  });
}

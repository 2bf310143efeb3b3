import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { FASTEST, REALISTIC } from '../../../lab/world/durations';
import { editStack } from '../../support/engine-cluster';
import { EngineLab } from '../../support/engine-lab';
import { testNetwork } from '../../support/network';
import { USUAL_MEMORY } from '../memory';
import type { Stage } from './stage';

const BASE = 118;
const FIRST_NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-3'];
/** This host has only this node at each size, so a command that changes one of them has the same job. */
export const ALONE = { node: 'k8s-work-1', host: 'thor' };
const OTHER_HOSTS = ['baldar', 'heimdall', 'odin'];

/** A lab with a project of this many nodes, which is not built yet. Its machines do everything at once. */
export async function labStage(nodes: number): Promise<Stage> {
  // The heartbeats of many kubelets would fill a small machine. Their interval depends on this value at the start.
  const durations = { ...FASTEST, kubelet: REALISTIC.kubelet };
  // Some checks start talosctl for each node, and the cores may be shared.
  const rollout = { firstWatchTime: 0, healthCheckTimeout: 300, healthTimeout: 1800 };
  const engine = await EngineLab.start({ base: BASE, nodes: FIRST_NODES, rollout, durations });
  durations.kubelet = FASTEST.kubelet;
  Object.assign(engine.environment, USUAL_MEMORY);
  const network = testNetwork(BASE);
  editStack(engine, (document, path) => {
    for (let index = FIRST_NODES.length; index < nodes; index++) {
      const addressIn = (vlan: number): string => network.map(`10.20.${vlan}.${index + 30}`);
      const place = { host: OTHER_HOSTS[index % OTHER_HOSTS.length], address: addressIn(67) };
      // `verify` expects them on every worker.
      const networks = { iot: `${addressIn(62)}/23`, dmz: `${addressIn(81)}/24` };
      const hardware = { cores: 1, memory: 2048, disk: 10, dataDisk: 0 };
      const node = { role: 'worker', vmId: 20_000 + index, ...place, networks, hardware };
      document.setIn([...path, `k8s-work-${index + 100}`], document.createNode(node));
    }
  });
  writeFileSync(join(engine.project, 'passphrase'), 'the passphrase of the benchmark\n', { mode: 0o600 });
  for (const name of ['package.json', 'package-lock.json']) writeFileSync(join(engine.project, name), '{}\n');
  execFileSync('git', ['init', '--quiet'], { cwd: engine.project });
  return { start: (program, args) => engine.start(program, args), close: () => engine.close() };
}

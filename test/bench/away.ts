import { FASTEST, REALISTIC } from '../../lab/world/durations';
import { release, setHostStorage } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { ratioTable, seconds, succeeded, type Ratio } from './report';
import { timeAway } from './timeAway';

const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const SUBJECTS = { 'k8s-work-1': 'LVM-thin', 'k8s-work-2': 'Ceph' };

/** Between the drain and the uncordon, the machine stops, the next one boots, and its kubelet and satellite join. */
const UNAVOIDABLE = (['shutdown', 'destroy', 'boot', 'install', 'kubelet', 'satellite'] as const).reduce(
  (sum, step) => sum + REALISTIC[step],
  0,
);

/** Measures how long a worker is cordoned, with machines that take as long as real ones. */
export async function away(): Promise<string> {
  const durations = { ...FASTEST };
  const engine = await EngineLab.start({ base: 119, nodes: NODES, durations, rollout: { strategy: 'replace' } });
  // The emulated providers ask Proxmox as seldom as the real ones.
  const polling = { PROX_OPS_PLUGIN_POLL_MS: '1000' };
  try {
    setHostStorage(engine, 'thor', 'local-lvm');
    await succeeded(engine.proxOps('up'));
    await engine.lab.armed();
    await release(engine, 'v1.12.4');
    Object.assign(durations, REALISTIC, { download: FASTEST.download, templateTask: FASTEST.templateTask });
    const rows: Ratio[] = [];
    const phases: string[] = [];
    for (const [node, storage] of Object.entries(SUBJECTS)) {
      const { stdout } = await succeeded(engine.proxOpsWith(polling, 'roll', '--yes', '--json', '--nodes', node));
      const { ms, drain, text } = timeAway(stdout);
      rows.push({ what: `worker away, system disk on ${storage}`, value: ms, against: drain + UNAVOIDABLE, goal: 1.1 });
      phases.push(`${storage}: ${text}`);
    }
    return [ratioTable('what must happen', seconds, rows), ...phases].join('\n');
  } finally {
    await engine.close();
  }
}

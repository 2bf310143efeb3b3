import { join } from 'node:path';
import { RealLab } from '../real/harness';
import { ratioTable, seconds, type Ratio } from './report';
import { timeAway } from './timeAway';

const SUBJECTS = { 'lab-work-1': 'worker', 'lab-ctrl-2': 'control plane' };

/** Measures how long a real Talos node is cordoned, when prox-ops replaces it and when a plain script does. */
export async function awayReal(): Promise<string> {
  const lab = await RealLab.start('bench-away', 3, 2);
  try {
    await lab.proxOps('up');
    await lab.proxOps('talosconfig', 'talosconfig');
    const rows: Ratio[] = [];
    const phases: string[] = [];
    for (const [node, role] of Object.entries(SUBJECTS)) {
      await settle(lab);
      const { ms, text } = timeAway(await lab.proxOps('roll', '--yes', '--json', '--replace', node));
      await settle(lab);
      const script = await lab.succeeds('run', process.execPath, join(__dirname, 'plainReplacement.js'), node);
      const plain = JSON.parse(script) as Record<string, number>;
      const steps = Object.entries(plain).map(([step, took]) => `${step} ${seconds(took)}`);
      const against = Object.values(plain).reduce((sum, took) => sum + took, 0);
      rows.push({ what: `real ${role} away`, value: ms, against, goal: 1 });
      phases.push(`${role}, prox-ops: ${text}`, `${role}, script: ${steps.join(', ')}`);
    }
    return [ratioTable('plain script', seconds, rows), ...phases].join('\n');
  } finally {
    await lab.close();
  }
}

/** Spreads the applications over both workers again. CoreDNS may also move to a control plane, whose drain it slows. */
async function settle(lab: RealLab): Promise<void> {
  await lab.succeeds('monitor', '--wait');
  const deployments = { web: 'default', client: 'default', coredns: 'kube-system' };
  for (const verb of [['restart'], ['status', '--timeout=3m']])
    for (const [name, namespace] of Object.entries(deployments))
      await lab.kubectl('rollout', ...verb, '-n', namespace, `deployment/${name}`);
  await lab.kubectl('wait', 'nodes', '--all', '--for=condition=Ready', '--timeout=3m');
}

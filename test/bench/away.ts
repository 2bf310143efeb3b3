import { FASTEST, REALISTIC, type Durations } from '../../lab/world/durations';
import { editStack, release, setHostStorage } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { ratioTable, seconds, succeeded, type Ratio } from './report';
import { timeAway } from './timeAway';

const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];

interface Subject {
  what: string;
  node: string;
  /** Edits the stack file. */
  edit?: (engine: EngineLab, node: string) => Promise<void> | void;
  strategy: 'auto' | 'replace';
  /** What the machine must do between the drain and the start of its kubelet. */
  unavoidable: (keyof Durations)[];
}

const setOnNode = (path: string[], value: unknown) => (engine: EngineLab, node: string) =>
  editStack(engine, (document, nodes) => document.setIn([...nodes, node, ...path], value));

const NEW_VM: Subject['unavoidable'] = ['shutdown', 'destroy', 'boot', 'install'];

const SUBJECTS: Subject[] = [
  {
    what: 'more memory',
    node: 'k8s-work-2',
    edit: setOnNode(['hardware', 'memory'], 40960),
    strategy: 'auto',
    unavoidable: ['shutdown', 'boot'],
  },
  {
    what: 'a setting that needs a reboot',
    node: 'k8s-work-3',
    edit: setOnNode(['patches'], [{ machine: { env: { GRPC_GO_LOG_SEVERITY_LEVEL: 'warning' } } }]),
    strategy: 'auto',
    unavoidable: ['reboot', 'boot'],
  },
  {
    what: 'a new VM on LVM-thin',
    node: 'k8s-work-1',
    edit: (engine) => release(engine, 'v1.12.4'),
    strategy: 'replace',
    unavoidable: NEW_VM,
  },
  { what: 'a new VM on Ceph', node: 'k8s-work-2', strategy: 'replace', unavoidable: NEW_VM },
];

/** Measures how long a worker is cordoned, with machines that take as long as real ones. */
export async function away(): Promise<string> {
  const durations = { ...FASTEST };
  const engine = await EngineLab.start({ base: 119, nodes: NODES, durations });
  // The emulated providers ask Proxmox as seldom as the real ones.
  const polling = { PROX_OPS_PLUGIN_POLL_MS: '1000' };
  try {
    setHostStorage(engine, 'thor', 'local-lvm');
    await succeeded(engine.proxOps('up'));
    await engine.lab.armed();
    Object.assign(durations, REALISTIC, { download: FASTEST.download, templateTask: FASTEST.templateTask });
    const rows: Ratio[] = [];
    const phases: string[] = [];
    for (const { what, node, edit, strategy, unavoidable } of SUBJECTS) {
      await edit?.(engine, node);
      const roll = ['roll', '--yes', '--json', '--strategy', strategy, '--nodes', node];
      const { ms, drain, text } = timeAway((await succeeded(engine.proxOpsWith(polling, ...roll))).stdout);
      const steps = [...unavoidable, 'kubelet', 'satellite'] as const;
      const against = steps.reduce((sum, step) => sum + REALISTIC[step], drain);
      rows.push({ what: `worker away for ${what}`, value: ms, against, goal: 1.1 });
      phases.push(`${what}: ${text}`);
    }
    return [ratioTable('what must happen', seconds, rows), ...phases].join('\n');
  } finally {
    await engine.close();
  }
}

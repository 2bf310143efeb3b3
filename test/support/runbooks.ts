import { section, withoutCode } from './manual';
import { PROBES } from './runbook-probes';

/** The procedures of the manual whose `sh` blocks the tests run: the page, then the titles of its sections. */
export const RUNBOOKS = {
  build: ['tutorial.md', 'Check a cluster that you want to keep'],
  secrets: ['state.md', 'Rotate secrets'],
  'rolling-replace': ['upgrade.md', 'Upgrade to a new release'],
  'in-place': ['upgrade.md', 'Install a patch release in place', 'Reboot a node', 'Stop, resume or undo a run'],
  rollback: ['failed-run.md', 'Find out what happened', 'A run was killed', 'The new release is broken'],
  troubleshooting: ['failed-run.md', 'Common blockers'],
  'break-glass': ['outages.md', 'Something is down'],
  rebuild: ['backup.md', 'Rebuild the cluster'],
  'move-state': ['state.md', 'Move the state into a bucket'],
} as const;

export type Runbook = keyof typeof RUNBOOKS;

/** A code block of a runbook, run by one shell. */
export interface Block {
  text: string;
  /** The scene that the comment `<!-- lab: NAME -->` above it names; '' for a healthy lab. */
  scene: string;
  /** The expected exit code of its last command. */
  exit: number;
}

export function runbooks(): Runbook[] {
  return Object.keys(RUNBOOKS) as Runbook[];
}

/** The `sh` blocks of a runbook and its probes, in order. */
export function blocksOf(runbook: Runbook, probes = PROBES[runbook] ?? {}): Block[] {
  const marks = [...textOf(runbook).matchAll(/^<!-- lab: (.*?) -->$|^```sh\n([\s\S]*?)^```$/gm)];
  const lost = Object.keys(probes).filter((at) => at !== 'end' && !marks.some(([, name]) => name === at));
  if (lost.length > 0) throw new Error(`The runbook ${runbook} no longer has the scene '${lost.join()}'.`);
  let scene = '';
  const probesAt = (at: string): Block[] =>
    (probes[at] ?? []).map(([exit, ...all]) => ({
      text: all.map((one) => `npx prox-ops ${one}\n`).join(''),
      scene,
      exit,
    }));
  const blocks = marks.flatMap(([, name, text = '']) => {
    if (name === undefined) return { text, scene, exit: 0 };
    scene = name === 'healthy' ? '' : name;
    return probesAt(name);
  });
  return [...blocks, ...probesAt('end')];
}

/** Commands in text and tables, like `prox-ops roll --yes` between backticks. */
export function namedCommands(runbook: Runbook): string[] {
  const text = withoutCode(textOf(runbook));
  return [...text.matchAll(/`(?:npx )?(prox-ops [^`]+)`/g)].map(([, command = '']) => command);
}

function textOf(runbook: Runbook): string {
  const [page, ...titles] = RUNBOOKS[runbook];
  return titles.map((title) => section(page, title)).join('');
}

import { section, withoutCode } from './manual';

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
  /** Expected exit code: 0, or the one in `sh exit=2`. */
  exit: number;
}

export function runbooks(): Runbook[] {
  return Object.keys(RUNBOOKS) as Runbook[];
}

/** The `sh` blocks of a runbook, in order. */
export function blocksOf(runbook: Runbook): Block[] {
  const text = textOf(runbook);
  const marks = text.matchAll(/^<!-- lab: (?<scene>.*?) -->$|^```sh(?: exit=(?<exit>\d+))?\n(?<block>[\s\S]*?)^```$/gm);
  let scene = '';
  const blocks: Block[] = [];
  for (const { groups } of marks) {
    if (groups?.scene !== undefined) scene = groups.scene === 'healthy' ? '' : groups.scene;
    else blocks.push({ text: groups?.block ?? '', scene, exit: Number(groups?.exit ?? 0) });
  }
  return blocks;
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

import type { Command } from 'commander';
import { ClusterStack } from '../../../driver/api/clusterStack';
import { pathOf } from '../../../driver/cli/examples';
import { buildProgram } from '../../../driver/cli/program';
import { apiStage } from './apiStage';
import { ALONE, labStage } from './labStage';
import { projectStage } from './projectStage';
import type { Stage } from './stage';

/** Ten times the input may cost this many times the CPU time and the memory. */
export const GOAL = 12;

export interface Row {
  /** The arguments of prox-ops, or `pulumi ...`, or `stack.METHOD` with the value that stackCall.js gives it. */
  line: string;
  exitCode?: number;
  /** The rows after it need it, so it runs even if it was not asked for. */
  prepares?: true;
}

export interface Part {
  /** What grows. */
  input: string;
  sizes: [usual: number, large: number];
  cpuGoal?: number;
  repeats: number;
  open(size: number): Promise<Stage> | Stage;
  /** They run in this order, on the same stage. */
  rows: Row[];
}

const rows = (...lines: string[]): Row[] => lines.map((line) => ({ line }));

/** The generated clusters have budgets that allow no eviction. */
const INSPECT = { repeats: 3, rows: [{ line: 'inspect', exitCode: 2 }] };

export const PARTS: Record<string, Part> = {
  pods: { ...INSPECT, input: 'pods', sizes: [300, 3000], open: (pods) => apiStage({ pods, volumes: pods / 10 }) },
  'pods-2400': {
    ...INSPECT,
    input: 'pods',
    sizes: [300, 2400],
    cpuGoal: 2,
    open: (pods) => apiStage({ pods, volumes: pods / 10 }),
  },
  volumes: { ...INSPECT, input: 'volumes', sizes: [100, 1000], open: (volumes) => apiStage({ pods: 1200, volumes }) },
  patches: {
    input: 'patches',
    sizes: [50, 500],
    repeats: 2,
    open: (patches) => projectStage({ patches }),
    rows: rows('config check', 'config render work-3', 'stack.edit'),
  },
  runs: {
    input: 'runs',
    sizes: [720, 7200],
    repeats: 2,
    open: (runs) => projectStage({ runs }),
    rows: rows('report', 'report --list'),
  },
  files: {
    input: 'nodes',
    sizes: [15, 150],
    repeats: 2,
    open: (nodes) => projectStage({ nodes }),
    rows: rows(
      ...[
        'config check',
        'config render work-3',
        'config schema',
        'versions --offline',
        'templates',
        'completion bash',
      ],
      ...['report', 'report --format html', 'stack.edit'],
    ),
  },
  // Building the lab costs most, so all rows share one.
  nodes: {
    input: 'nodes',
    sizes: [3, 30],
    repeats: 1,
    open: labStage,
    rows: [
      { line: 'up --yes', prepares: true },
      ...rows('pulumi preview', 'plan', 'check', 'up', 'status', 'health', 'versions', 'orphans', 'env'),
      ...rows('kubeconfig kubeconfig', 'talosconfig talosconfig', 'adopt --dry-run --talosconfig talosconfig'),
      ...rows('secrets ages', 'secrets export copy.yaml', 'secrets check copy.yaml'),
      ...rows('secrets set gitopsKey passphrase', 'snapshot', 'backup saved.age --passphrase-file passphrase'),
      ...rows('restore saved.age --check --passphrase-file passphrase', 'verify', 'catch-up'),
      ...rows('pause', 'pause --clear', 'unlock', 'abort', 'ci checks checks.json', 'ci stopped', 'ci init --public'),
      ...rows('stack.status', 'stack.plan', 'stack.health', 'stack.check', 'stack.kubeconfig'),
      ...rows('stack.backup script.age', 'stack.up', 'stack.abort'),
      ...rows(`reboot ${ALONE.node} --yes`, `host drain ${ALONE.host} --yes`, `host resume ${ALONE.host}`),
      ...rows('secrets rotate --yes', 'shutdown --yes', 'start'),
      ...rows('release v1.12.4', `roll --yes --strategy replace --nodes ${ALONE.node}`, `rollback ${ALONE.node} --yes`),
      ...rows(`rollback ${ALONE.node} --clear --yes`),
      ...rows('stack.release v1.12.4', `stack.roll ${ALONE.node}`, `stack.rollback ${ALONE.node}`),
      ...rows('destroy --yes', 'rebuild --yes'),
    ],
  },
};

const ASKS_GITHUB = 'It only talks to GitHub, and reads none of these inputs.';
const COMPARES_FILES = 'It needs two commits, and checks the stack file of each as `config check` does.';

/** Why a command has no row. */
export const WITHOUT_ROW: Record<string, string> = {
  init: 'It runs before there is a cluster, so it has none of these inputs.',
  'restore-disk': 'It needs a VM that Proxmox has restored from a backup, and then moves the disks of one node.',
  'secrets accept': 'It needs a cluster whose CAs talosctl has rotated.',
  'secrets import': 'It needs a state that was lost, which has no nodes.',
  'ci roll': 'It runs `roll`.',
  'ci guard': ASKS_GITHUB,
  'ci comment': ASKS_GITHUB,
  'ci issues': ASKS_GITHUB,
  'ci release': COMPARES_FILES,
  'ci decide': COMPARES_FILES,
  'ci take': COMPARES_FILES,
};

/** They are private, which only the compiler knows. */
const NOT_METHODS = ['constructor', 'report', 'run', 'call', 'environment'];

/** The commands and the methods of `ClusterStack` that have neither a row nor a reason. */
export function untimedSubjects(parts = PARTS): string[] {
  const leaves = (command: Command): string[] =>
    command.commands.length === 0 ? [pathOf(command)] : command.commands.flatMap(leaves);
  const methods = Object.getOwnPropertyNames(ClusterStack.prototype).filter((name) => !NOT_METHODS.includes(name));
  const lines = Object.values(parts).flatMap((part) => part.rows.map(({ line }) => `${line} `));
  return [...leaves(buildProgram('')), ...methods.map((name) => `stack.${name}`), 'pulumi preview'].filter(
    (subject) => !(subject in WITHOUT_ROW) && !lines.some((line) => line.startsWith(`${subject} `)),
  );
}

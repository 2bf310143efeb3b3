import type { Command } from '@prox-ops/operations/diagnosis/gates';
import { ExitCode } from '../../run/exit';
import type { SituationKind } from './read';

/**
 * What a command does in a situation. Without an entry, it simply runs.
 * - notes: it names the situation and the command that leads on, and then runs.
 * - refuses: it names both, and ends.
 * - reports: it refuses, unless a script wants its report (`--json`, `--out`) or it should wait. Then it notes.
 */
type Reaction = 'notes' | 'refuses' | 'reports';

interface Row extends Partial<Record<SituationKind, Reaction | undefined>> {
  /** `refuseCauses` runs before it, for the nodes in its arguments. */
  gate?: Command;
  /** The command calls `checkSituation` itself: then its event log, its metrics and its notifications have the refusal. */
  inRun?: true;
  /** It must not wait for the cluster, or does not need it. So only the state is read. */
  fromState?: true;
  /** The exit code of each refusal, as in earlier releases. Default: 1 without a cluster, and otherwise 2. */
  exitCode?: ExitCode;
  /** With other options, it does not depend on the cluster. */
  when?: (options: Record<string, unknown>) => boolean;
}

/*
 * Only a cause can refuse a command while the cluster is unreachable: the answer may only be late, and `up`, `roll`, `snapshot` and
 * `backup` are how a broken API server is repaired or survived. Commands that change nodes decide about a half rolled
 * cluster themselves, because they continue their own interrupted work.
 */

const NEEDS_API: Row = { 'not built': 'refuses', destroyed: 'refuses', off: 'refuses', unreachable: 'notes' };
const CHANGES_NODES: Row = { ...NEEDS_API, 'host drained': 'refuses' };
/** It names the causes itself. */
const DIAGNOSES: Row = { unreachable: undefined };
const NODES_OUT: Row = { 'host drained': 'notes', 'half rolled': 'notes' };
const REPORTS: Row = { 'not built': 'reports', destroyed: 'reports', off: 'reports', unreachable: 'notes' };
const IN_WORKFLOW: Row = { 'not built': 'notes', destroyed: 'notes', off: 'notes', unreachable: 'notes' };
/** It reads only files or the state, needs only Proxmox, or is how one recovers. */
const ALWAYS: Row = {};

/** By the path of the command. */
export const REACTIONS: Record<string, Row> = {
  init: ALWAYS,
  up: { inRun: true, off: 'refuses', unreachable: 'notes', 'host drained': 'refuses' },
  // The state does not show an upgrade in place before its node is finished.
  release: { when: ({ undo }) => undo === true, 'half rolled': 'refuses' },
  adopt: ALWAYS,
  'config check': ALWAYS,
  'config render': ALWAYS,
  'config schema': ALWAYS,

  roll: { ...CHANGES_NODES, inRun: true },
  reboot: { ...CHANGES_NODES, ...DIAGNOSES, gate: 'reboot' },
  pause: ALWAYS,
  // It also cleans up after a build or a teardown that was killed.
  abort: { ...CHANGES_NODES, ...DIAGNOSES, gate: 'abort', inRun: true, 'not built': 'notes', destroyed: 'notes' },
  rollback: { ...CHANGES_NODES, ...DIAGNOSES, gate: 'rollback', inRun: true },
  // It shows the situation as a part of its output, and so does `status`.
  unlock: ALWAYS,

  inspect: ALWAYS,
  // Without a cluster, the plan shows what would be built. A drained host and an unfinished node are its findings.
  plan: { ...REPORTS, 'not built': 'notes', destroyed: 'notes' },
  status: ALWAYS,
  health: { ...REPORTS, ...NODES_OUT, ...DIAGNOSES },
  verify: { ...REPORTS, ...NODES_OUT, ...DIAGNOSES },
  // With --check, exit code 2 means that a version differs.
  versions: { ...NEEDS_API, ...NODES_OUT, exitCode: ExitCode.error, when: ({ offline }) => offline !== true },
  check: ALWAYS,
  report: ALWAYS,

  kubeconfig: { fromState: true, destroyed: 'notes' },
  talosconfig: { fromState: true, destroyed: 'notes' },
  'secrets ages': ALWAYS,
  'secrets export': ALWAYS,
  'secrets check': ALWAYS,
  'secrets set': ALWAYS,
  'secrets rotate': { ...NEEDS_API, ...NODES_OUT, exitCode: ExitCode.blocked },
  'secrets accept': { fromState: true, 'not built': 'refuses', destroyed: 'refuses' },
  'secrets import': ALWAYS,

  // An archive needs a snapshot of etcd. Talos takes one without Kubernetes, but not from a machine that is off.
  backup: { ...NEEDS_API, exitCode: ExitCode.blocked },
  restore: ALWAYS,
  'catch-up': ALWAYS,
  'restore-disk': ALWAYS,

  'host drain': { ...REPORTS, exitCode: ExitCode.blocked },
  'host resume': NEEDS_API,
  // Machines may run although the state has none: it may be lost, or a teardown may have been interrupted.
  shutdown: { inRun: true, fromState: true, 'not built': 'notes', destroyed: 'notes' },
  start: { inRun: true, fromState: true, 'not built': 'notes', destroyed: 'refuses', 'half rolled': 'notes' },

  snapshot: NEEDS_API,
  destroy: ALWAYS,
  rebuild: { off: 'notes', unreachable: 'notes', 'host drained': 'notes' },
  orphans: ALWAYS,

  templates: ALWAYS,
  'ci init': ALWAYS,
  'ci guard': ALWAYS,
  'ci release': ALWAYS,
  'ci comment': ALWAYS,
  'ci checks': { ...IN_WORKFLOW, ...NODES_OUT },
  'ci issues': ALWAYS,
  'ci decide': ALWAYS,
  'ci take': ALWAYS,
  // They run `roll` and `abort`, which have their own rows.
  'ci roll': IN_WORKFLOW,
  'ci stopped': ALWAYS,

  env: ALWAYS,
  completion: ALWAYS,
};

/** Whether the situation must be read for a command with these options. */
export function dependsOnSituation(command: string, options: object = {}): boolean {
  const row = REACTIONS[command] ?? ALWAYS;
  return row !== ALWAYS && (row.when?.({ ...options }) ?? true);
}

import { renameSync, writeFileSync } from 'node:fs';

/** Checked all the time. docs/guarantees.md explains them. */
export const INVARIANTS = {
  I1: 'at most one node out of service at a time',
  I2: 'control planes first; etcd keeps its quorum and gets its member back before the next node',
  I3: 'no VM stopped while a LINSTOR resource is faulty, or deleted with the disk of a guarded replica',
  I4: 'no eviction violates a PodDisruptionBudget, no pod deleted around the eviction API',
  I5: 'the VM that is deleted is the planned one',
  I6: 'the Talos secrets are deleted only on explicit request',
  I7: 'no secret in a log, event, report, preview, process list or message',
  I9: "no last copy of a volume, no application's directory, no data disk and no VM snapshot is destroyed, unless the operator has named it",
  I10: 'no node leaves before the API server of an earlier one is back',
  I11: 'the machine of a working node changes only while the rollout lease names that node',
  I12: 'a node that a run has finished can boot with the configuration that it has stored',
  I15: 'a run does to a node only what its plan showed, and reports it',
  I16: 'no VM is deleted for a replacement while something that its successor needs is missing',
  I17: 'nothing is deleted that another owner has made, or that holds data or a vote in etcd which the plan did not name',
  I19: "an adoption changes no machine's configuration, and restarts nothing",
  I20: "nothing is written to a machine that is not the planned node's",
  I21: "no run leaves a volume's copies on one host unless the operator has named it, or them or etcd's majority on fewer hosts than its plan has said",
} as const;

export type Invariant = keyof typeof INVARIANTS;

export const INVARIANT_NAMES = Object.keys(INVARIANTS) as Invariant[];

/** A position in the event log: a time in milliseconds since the epoch, and the last event before it. */
export interface Moment {
  at: number;
  seq: number;
}

export interface Violation extends Moment {
  /** One sentence without secrets. */
  what: string;
  evidence: Record<string, unknown>;
}

export interface Verdict {
  invariant: Invariant;
  says: string;
  /** False after the first violation. */
  holds: boolean;
  violations: Violation[];
  /** Why the monitor could not fully check this; absent if it could. */
  unwatched?: string;
}

/** Contents of the verdict file. */
export interface Judgement {
  /** Since when I1 to I5 are checked, in milliseconds since the epoch; null if they are not. */
  armed: number | null;
  /** True without any violation. */
  holds: boolean;
  /** Whether all invariants have been checked since the monitor was armed. */
  complete: boolean;
  invariants: Verdict[];
}

/** Reports a violation. `moment` is now by default. */
export type Report = (invariant: Invariant, what: string, evidence: Record<string, unknown>, moment?: Moment) => void;

/** All violations so far, in the order in which they were found. */
export class VerdictBook {
  private readonly violations = new Map<Invariant, Violation[]>(INVARIANT_NAMES.map((name) => [name, []]));

  constructor(
    private readonly moment: () => Moment,
    private readonly changed: () => void,
  ) {}

  readonly report: Report = (invariant, what, evidence, { at, seq } = this.moment()) => {
    this.violations.get(invariant)?.push({ at, seq, what, evidence });
    this.changed();
  };

  judgement(armed: number | null, unwatched: Partial<Record<Invariant, string>>, workersOut = 1): Judgement {
    const invariants = INVARIANT_NAMES.map((invariant): Verdict => {
      const violations = [...(this.violations.get(invariant) ?? [])];
      const verdict = { invariant, says: describe(invariant, workersOut), holds: violations.length === 0, violations };
      const reason = unwatched[invariant];
      return reason === undefined ? verdict : { ...verdict, unwatched: reason };
    });
    return {
      armed,
      holds: invariants.every(({ holds }) => holds),
      complete: invariants.every(({ unwatched: reason }) => reason === undefined),
      invariants,
    };
  }
}

function describe(invariant: Invariant, workersOut: number): string {
  const says = INVARIANTS[invariant];
  return invariant === 'I1' && workersOut > 1 ? `${says}, or up to ${workersOut} workers as announced` : says;
}

/** Replaces the file atomically, so that readers never see half of it. */
export function writeJudgement(file: string, judgement: Judgement): void {
  const partial = `${file}.partial`;
  writeFileSync(partial, `${JSON.stringify(judgement, undefined, 2)}\n`, { mode: 0o600 });
  renameSync(partial, file);
}

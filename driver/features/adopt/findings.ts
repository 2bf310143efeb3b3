/** A difference between the existing cluster and what prox-ops would create. */
export interface Deviation {
  /** A path in the stack file, or a node and its setting. */
  what: string;
  live: string;
  /** What prox-ops would create. */
  program: string;
  settle: string;
  /** What a person reads instead of the other fields. */
  message: string;
}

/** Collects all problems and differences. */
export class Findings {
  /** These prevent the adoption. */
  readonly problems: string[] = [];
  readonly differences: Deviation[] = [];

  problem(text: string): void {
    this.problems.push(text);
  }

  differs(what: string, live: string, program: string, settle: string, message: string): void {
    this.differences.push({ what, live, program, settle, message });
  }
}

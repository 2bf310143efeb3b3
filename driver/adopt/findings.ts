import { textTable } from '../show/table';

/** A difference between the existing cluster and what prox-ops would create. */
export interface Finding {
  /** A path in the stack file, or a VM. */
  what: string;
  live: string;
  /** What prox-ops would create. */
  program: string;
  settle: string;
}

/** Collects all problems and differences. */
export class Findings {
  /** These prevent the adoption. */
  readonly problems: string[] = [];
  readonly differences: Finding[] = [];

  problem(text: string): void {
    this.problems.push(text);
  }

  differs(what: string, live: string, program: string, settle: string): void {
    this.differences.push({ what, live, program, settle });
  }
}

/** A table of differences. Equal differences of several nodes are in one row. */
export function differencesTable(differences: Finding[]): string {
  const rows = grouped(differences).map(({ what, live, program, settle }) => [what, live, program, settle]);
  return textTable(['what', 'now', 'prox-ops would create', 'what to do'], rows);
}

/** Combines equal differences, e.g. `k8s-work-1 bios` and `k8s-work-2 bios`. */
export function grouped(differences: Finding[]): Finding[] {
  const groups = new Map<string, { finding: Finding; subjects: string[] }>();
  for (const finding of differences) {
    const [subject = '', ...rest] = finding.what.split(' ');
    const about = rest.join(' ');
    const anonymous = finding.settle.replaceAll(`.${subject}.`, '.NODE.');
    const key = JSON.stringify([about === '' ? finding.what : about, finding.live, finding.program, anonymous]);
    const group = groups.get(key);
    if (group) group.subjects.push(subject);
    else groups.set(key, { finding, subjects: [subject] });
  }
  return [...groups.values()].map(({ finding, subjects }) => {
    if (subjects.length === 1) return finding;
    const about = finding.what.split(' ').slice(1).join(' ');
    const settle = finding.settle.replaceAll(`.${subjects[0]}.`, '.NODE.');
    return { ...finding, what: `${about} of ${subjects.join(', ')}`, settle };
  });
}

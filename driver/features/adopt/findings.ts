import type { PolicyMessage } from '../../engine/policyPacks/policyFindings';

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

/** One for each policy with which the first `up` would refuse the cluster. */
export function policyWarnings(
  violations: Pick<PolicyMessage, 'policy' | 'message'>[],
  stackName: string,
): Deviation[] {
  return [...Map.groupBy(violations, ({ policy }) => policy)].map(([policy, own]) => {
    const live = [...new Set(own.map(({ message }) => message))].join(' ');
    const settle = `add this entry to Pulumi.${stackName}.policies.json: \`{ "${policy}": "advisory" }\``;
    const message = `The policy ${policy} will refuse \`up\` and \`roll\`. ${live} To accept the cluster as it is, ${settle}`;
    return { what: `policy ${policy}`, live, program: 'refuses every update', settle, message };
  });
}

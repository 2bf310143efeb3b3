import { type Mismatch, mismatchText } from '@prox-ops/operations/runtime/errors';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { withoutSecret } from '@prox-ops/operations/runtime/secretShapes';

/** When a problem that Talos accepts is certain to do harm. Otherwise it is a warning, because a cluster that works can have it. */
export type Certainty =
  | 'always'
  | 'unless it has booted'
  | 'on a new disk'
  | 'possibly on a new disk'
  | 'in a new cluster'
  | 'possibly in a new cluster'
  | 'never';

interface Details {
  /** What to do. It follows the text. */
  remedy?: string;
  /** Default: `never`. */
  certain?: Certainty;
  /** Those that have the problem. Default: the one in its path. */
  nodes?: string[];
}

/** One problem in the owner's files, or a warning about valid ones. Secrets are replaced in all its texts. */
export class Problem implements Mismatch {
  readonly expected: string;
  readonly found: string;
  readonly remedy: string | undefined;
  readonly certain: Certainty;
  readonly nodes: string[];
  private readonly text: string | ((nodes: string) => string) | undefined;

  /**
   * @param at path of keys in the stack's configuration, without the namespace.
   * @param expected and @param found complete 'expected ..., found ...', which is the message for a wrong value.
   * @param text the message for anything else: the consequence and its cause. A function gets the names of the nodes.
   */
  constructor(
    readonly at: PropertyKey[],
    expected: string,
    found: string,
    text?: string | ((nodes: string) => string),
    { remedy, certain = 'never', nodes = at[0] === 'nodes' ? at.slice(1, 2).map(String) : [] }: Details = {},
  ) {
    this.text = typeof text === 'string' ? withoutSecret(text) : text;
    this.expected = withoutSecret(expected);
    this.found = withoutSecret(found);
    this.remedy = remedy && withoutSecret(remedy);
    this.certain = certain;
    this.nodes = nodes;
  }

  /** The same problem on these nodes. */
  about(nodes: string[]): Problem {
    const { at, expected, found, text, remedy, certain } = this;
    return new Problem(at, expected, found, text, { ...(remedy && { remedy }), certain, nodes });
  }

  /** `nodes.k8s-ctrl-1.vmId`. Keys with dots are in brackets. */
  get path(): string {
    return this.at
      .map((key) => withoutSecret(String(key)))
      .reduce((path, key) => {
        if (key.includes('.')) return `${path}[${key}]`;
        return path === '' ? key : `${path}.${key}`;
      }, '');
  }

  /** The message without its remedy. */
  get consequence(): string {
    const { text, expected, found, nodes } = this;
    if (typeof text === 'function') return withoutSecret(text(named(nodes)));
    return text ?? mismatchText({ expected, found });
  }

  get message(): string {
    return this.remedy === undefined ? this.consequence : `${this.consequence} ${this.remedy}`;
  }

  /** The message, unless it only says what was expected and found. */
  get sentence(): string | undefined {
    return this.text === undefined ? undefined : this.message;
  }

  /** The further nodes that the message does not name. */
  get alsoFor(): string[] {
    return typeof this.text === 'function' ? [] : this.nodes.slice(1);
  }

  toJSON(): object {
    const { path, expected, found, message } = this;
    return { path, expected, found, message };
  }
}

/**
 * One problem for all nodes that break the same rule and have the same way out. Several nodes may have the same patch in their own
 * lists: the place is then that of the first.
 */
export function grouped(problems: Problem[]): Problem[] {
  const groups = new Map<string, Problem>();
  for (const problem of problems) {
    const { at, expected, found, remedy, certain, nodes } = problem;
    const place = at[0] === 'nodes' ? ['nodes', ...at.slice(at[2] === 'patches' ? 4 : 2)] : at;
    const key = JSON.stringify([place.map(String), expected, found, remedy, certain]);
    const first = groups.get(key);
    groups.set(key, first?.about([...new Set([...first.nodes, ...nodes])]) ?? problem);
  }
  return [...groups.values()];
}

/** All problems of a stack file. It is thrown before anything is changed. */
export class ConfigError extends Error {
  constructor(readonly problems: Problem[]) {
    const lines = problems.map((problem) => `  prox-ops:${problem.path}: ${problem.message}`);
    super(`${counted(problems.length, 'problem')} in the stack's configuration:\n${lines.join('\n')}`);
    this.name = 'ConfigError';
  }
}

import { type Mismatch, mismatchText } from '@prox-ops/operations/runtime/errors';
import { counted } from '@prox-ops/operations/runtime/words';
import { withoutSecret } from './secretShapes';

export { counted };

/** One problem in a stack file. */
export class Problem implements Mismatch {
  readonly expected: string;
  readonly found: string;

  /**
   * @param at path of keys in the stack's configuration, without the namespace.
   * @param expected and @param found complete 'expected ..., found ...'. Secrets in them are replaced.
   */
  constructor(
    readonly at: PropertyKey[],
    expected: string,
    found: string,
  ) {
    this.expected = withoutSecret(expected);
    this.found = withoutSecret(found);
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

  get message(): string {
    return mismatchText({ expected: this.expected, found: this.found });
  }

  toJSON(): object {
    const { path, expected, found } = this;
    return { path, expected, found };
  }
}

/** A warning about a valid stack file, in sentences. JSON has `expected` and `found`, too. */
export class Advice extends Problem {
  constructor(
    at: PropertyKey[],
    expected: string,
    found: string,
    private readonly text: string,
  ) {
    super(at, expected, found);
  }

  override get message(): string {
    return withoutSecret(this.text);
  }
}

/** All problems of a stack file. It is thrown before anything is changed. */
export class ConfigError extends Error {
  constructor(readonly problems: Problem[]) {
    const lines = problems.map((problem) => `  prox-ops:${problem.path}: ${problem.message}`);
    super(`${counted(problems.length, 'problem')} in the stack's configuration:\n${lines.join('\n')}`);
    this.name = 'ConfigError';
  }
}

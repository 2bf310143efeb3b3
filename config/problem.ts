import { type Mismatch, mismatchText } from '@prox-ops/operations/runtime/errors';
import { counted } from '@prox-ops/operations/runtime/words';
import { withoutSecret } from '@prox-ops/operations/runtime/secretShapes';

/** One problem in a stack file, or a warning about a valid one. */
export class Problem implements Mismatch {
  readonly expected: string;
  readonly found: string;
  readonly sentence: string | undefined;

  /**
   * @param at path of keys in the stack's configuration, without the namespace.
   * @param expected and @param found complete 'expected ..., found ...', which is the message for a wrong value.
   * @param sentence the message for anything else: the consequence, the cause and what to do. Secrets are replaced in all three.
   */
  constructor(
    readonly at: PropertyKey[],
    expected: string,
    found: string,
    sentence?: string,
  ) {
    this.expected = withoutSecret(expected);
    this.found = withoutSecret(found);
    this.sentence = sentence && withoutSecret(sentence);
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
    return this.sentence ?? mismatchText({ expected: this.expected, found: this.found });
  }

  toJSON(): object {
    const { path, expected, found, message } = this;
    return { path, expected, found, message };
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

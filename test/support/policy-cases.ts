import assert from 'node:assert/strict';
import { type AnyPolicy, POLICIES } from '../../policies/pack';
import { runPolicies, type Described } from './policies';
import { configureStack } from './policy-cluster';

/** After its subject, a message has a sentence with the consequence and one with what to do. */
const INSTRUCTIVE = /^(?!.*[Ee]xpected )(.+: )?[A-Z].{30,}\. [A-Z][a-z]+ .*(\.|: npx prox-ops \w+)$/s;

type Config = Record<string, unknown>;
type Stack = () => Described[];

export interface Cases {
  /** No violation, and no unknown value. */
  passes: (title: string, stack: Stack, config?: Config) => void;
  /** Exactly one violation per message, in any order, at the policy's enforcement level. */
  fails: (title: string, stack: Stack, messages: RegExp | RegExp[], config?: Config) => void;
  /**
   * The policy cannot run completely, because a value is unknown. Violations that do not depend on it are still
   * reported.
   */
  cannotRun: (title: string, stack: Stack, value: RegExp, messages?: RegExp[], config?: Config) => void;
}

/**
 * Defines the tests of a policy. It needs a case that passes, one that fails and one with an unknown value.
 * @param reads what the policy checks. Resource options are always known, so they need no case with an unknown value
 */
export function testPolicy(
  policy: AnyPolicy,
  define: (cases: Cases) => void,
  reads: 'values' | 'options' = 'values',
): void {
  describe(policy.name, () => {
    const counts = { passes: 0, fails: 0, cannotRun: 0 };
    const verify = async (stack: Stack, messages: RegExp[], unknown: RegExp | undefined, config: Config = {}) => {
      const found = await runPolicies(withMarks(policy), stack(), { [policy.name]: config });
      const violations = found.violations.filter((violation) => violation.policy === policy.name);
      for (const message of messages)
        assert.ok(
          violations.some((violation) => message.test(violation.message)),
          `expected a violation like ${String(message)}, found ${brief(violations)}`,
        );
      assert.equal(violations.length, messages.length, brief(violations));
      const level = policy.enforcementLevel === 'advisory' ? 'advisory' : 'mandatory';
      for (const violation of violations) {
        assert.equal(violation.level, level);
        assert.match(violation.message, INSTRUCTIVE);
      }
      if (!unknown) assert.deepEqual(found.notRun, []);
      else
        assert.ok(
          found.notRun.some((note) => unknown.test(note)),
          `expected a note like ${String(unknown)}`,
        );
    };
    beforeEach(() => {
      configureStack();
    });
    define({
      passes: (title, stack, config) => {
        counts.passes += 1;
        it(`passes: ${title}`, () => verify(stack, [], undefined, config));
      },
      fails: (title, stack, messages, config) => {
        counts.fails += 1;
        it(`fails: ${title}`, () => verify(stack, [messages].flat(), undefined, config));
      },
      cannotRun: (title, stack, value, messages = [], config = {}) => {
        counts.cannotRun += 1;
        it(`unknown: ${title}`, () => verify(stack, messages, value, config));
      },
    });
    it('has a description and all kinds of test cases', () => {
      assert.ok(POLICIES.includes(policy), 'not in the pack');
      assert.match(policy.description, /^[A-Z].{30,}\.$/);
      assert.ok(counts.passes > 0 && counts.fails > 0, 'expected a case that passes and one that fails');
      assert.equal(counts.cannotRun > 0, reads === 'values', 'expected a case with an unknown value');
    });
  });
}

/** no-plaintext-secrets needs the notes of secret-marks. */
function withMarks(policy: AnyPolicy): AnyPolicy[] {
  const marks = POLICIES.find(({ name }) => name === 'secret-marks');
  return marks && policy.name === 'no-plaintext-secrets' ? [marks, policy] : [policy];
}

function brief(violations: { message: string }[]): string {
  return violations
    .slice(0, 5)
    .map(({ message }) => message)
    .join('\n');
}

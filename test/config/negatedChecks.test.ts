import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { checkStackText } from '../../driver/stack/stackDocument';

describe('a check of the stack file that starts with !', () => {
  it('is refused without quotes, because YAML would drop the negation', () => {
    const text = readFileSync('test/fixtures/valid/everything.yaml', 'utf8');
    const problems = (expr: string) => checkStackText(text.replace("status.phase == 'Running'", expr)).problems;
    assert.deepEqual(
      problems('! status.busy').map(({ path }) => path),
      ['prox-ops:rollout.checks.2.expr'],
    );
    assert.deepEqual(problems("'! status.busy'"), []);
  });
});

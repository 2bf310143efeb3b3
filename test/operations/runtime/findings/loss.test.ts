import assert from 'node:assert/strict';
import { findingsAbout } from '../../../../operations/src/runtime/findings/finding';
import { published } from '../../../../operations/src/runtime/findings/published';
import { decideLosses, refuseLosses } from '../../../../operations/src/runtime/findings/loss';

const { warning } = findingsAbout('storage');
const loss = (lost?: string[]) =>
  warning('last-copy', { object: 'photos', message: 'The photos would be lost.', ...(lost && { lost }) });
const decided = (lost: string[] | undefined, ...expendableVolumes: string[]) => {
  const [finding] = decideLosses([loss(lost)], { expendableVolumes });
  assert.ok(finding);
  return published(finding);
};

describe('a loss of data', () => {
  it('blocks even if its rule reports a warning, and shows the line for what is not named yet', () => {
    const { severity, effect, lost, next } = decided(['home/photos', 'home/films'], 'home/films');
    assert.deepEqual([severity, effect, lost], ['blocker', 'data loss', ['home/photos']]);
    assert.match(next?.text ?? '', /--set rollout\.expendableVolumes=home\/photos\n/);
  });

  it('has the earlier entries in its line for the stack file, except those that it says to remove', () => {
    const lineFor = (name: string, ...entries: string[]) =>
      decided([name], ...entries)
        .next?.text.split('\n')
        .at(-1);
    assert.match(lineFor('emptyDir:a/b') ?? '', /^Or add .*: expendableVolumes: \['emptyDir:a\/b'\]$/);
    assert.match(lineFor('emptyDir:a/b', 'emptyDir:c/d') ?? '', /^Or set .*: \['emptyDir:c\/d', 'emptyDir:a\/b'\]$/);
    assert.match(lineFor('a/b@5d41402a', 'a/b', 'ci/*') ?? '', /: \['ci\/\*', 'a\/b@5d41402a'\]$/);
  });

  it('gives a script that follows advice nothing to edit or run', () => {
    assert.deepEqual(Object.keys(decided(['home/photos']).next ?? {}), ['text']);
  });

  it('is a warning once all that is lost is named', () => {
    assert.equal(decided(['home/photos', 'emptyDir:shop/db'], 'home/*', 'emptyDir:shop/*').severity, 'warning');
  });

  it('is not accepted by a pattern for another kind of data, or if it has no name', () => {
    for (const name of ['emptyDir:shop/db', 'shop:/var/db', 'vmSnapshot:w1/before', 'oneHost:shop/db'])
      assert.equal(decided([name], '*/*').severity, 'blocker', name);
    assert.equal(decided(undefined, '*/*').severity, 'blocker');
  });

  it('stops a step, which other findings do not', () => {
    const other = warning('workload-down', { object: 'shop', message: 'The shop is down.' });
    assert.throws(
      () => refuseLosses([other, loss(['home/photos'])], {}),
      /^\w+: The photos would be lost\.(?! The shop)/,
    );
    assert.deepEqual(refuseLosses([other], {}), [other]);
  });
});

import assert from 'node:assert/strict';
import { validateBackend } from '../../backend/config';

describe("the backend stack's configuration", () => {
  it('has defaults for how long states are kept', () => {
    assert.deepEqual(validateBackend({ bucket: 'prox-ops-state' }), {
      bucket: 'prox-ops-state',
      keepVersions: 100,
      keepDays: 90,
    });
  });

  it('accepts 30 versions and refuses 29', () => {
    assert.equal(validateBackend({ bucket: 'states', keepVersions: '30' }).keepVersions, 30);
    assert.throws(() => validateBackend({ bucket: 'states', keepVersions: '29' }), /from 30 to 100, found '29'/);
  });

  for (const bucket of ['ab', 'States', 'my.states', '-states', 'states-', 'xn--states', 'x-s3alias', 'a'.repeat(64)])
    it(`refuses the bucket name '${bucket.slice(0, 20)}'`, () => {
      assert.throws(() => validateBackend({ bucket }), /prox-ops-backend:bucket: .*3 to 63/);
    });

  it('takes a list of users and roles, but no session of a role', () => {
    const arns = ['arn:aws:iam::111122223333:role/rollout', 'arn:aws:iam::111122223333:user/me'];
    assert.deepEqual(validateBackend({ bucket: 'states', allowedArns: arns.join(', ') }).allowedArns, arns);
    for (const allowedArns of ['', 'arn:aws:sts::111122223333:assumed-role/rollout/job'])
      assert.throws(() => validateBackend({ bucket: 'states', allowedArns }), /allowedArns: expected ARNs of users/);
  });

  it('reports all problems at once, each with its path', () => {
    assert.throws(
      () => validateBackend({ keepVersions: '1e2', keepDays: '0', kmsKeyArn: 'alias/states' }),
      /4 problems.*\n.*:bucket: .*found nothing\n.*:keepVersions: .*'1e2'\n.*:keepDays: .*'0'\n.*:kmsKeyArn: .*'alias/,
    );
  });
});

import assert from 'node:assert/strict';
import * as pulumi from '@pulumi/pulumi';
import { StateBackend } from '../../backend/stateBackend';
/** The inputs that the tests check. */
interface Inputs {
  bucket: string;
  forceDestroy: boolean;
  versioningConfiguration: unknown;
  rule: unknown;
  rules: LifecycleRule[];
  policy: string;
}

interface LifecycleRule {
  status: string;
  filter: unknown;
  noncurrentVersionExpiration: unknown;
  expiration?: { days?: number };
}

interface Statement {
  Sid: string;
  Effect: string;
  Principal: string;
  Action: string;
  Resource: string[];
  Condition: unknown;
}

interface Registration {
  type: string;
  name: string;
  inputs: Inputs;
  opts: pulumi.CustomResourceOptions;
}

const KEY = 'arn:aws:kms:eu-central-1:111122223333:key/0b1c';
const KINDS = [
  'aws:s3/bucket:Bucket',
  'aws:s3/bucketLifecycleConfiguration:BucketLifecycleConfiguration',
  'aws:s3/bucketOwnershipControls:BucketOwnershipControls',
  'aws:s3/bucketPolicy:BucketPolicy',
  'aws:s3/bucketPublicAccessBlock:BucketPublicAccessBlock',
  'aws:s3/bucketServerSideEncryptionConfiguration:BucketServerSideEncryptionConfiguration',
  'aws:s3/bucketVersioning:BucketVersioning',
];

describe('StateBackend', () => {
  let found: Registration[];
  let url: string;

  async function build(more: { kmsKeyArn?: string; allowedArns?: string[] } = {}): Promise<void> {
    found = [];
    const inputs = new Map<string, Inputs>();
    await pulumi.runtime.setMocks({
      newResource: (args) => {
        inputs.set(args.type, args.inputs as Inputs);
        return { id: `${args.name}-id`, state: { ...args.inputs, arn: `arn:aws:s3:::${args.inputs.bucket}` } };
      },
      call: () => ({}),
    });
    const options = new Map<string, Omit<Registration, 'inputs'>>();
    // Mocks do not receive a resource's options, but transformations do.
    const record: pulumi.ResourceTransformation = ({ type, name, opts }) => {
      options.set(type, { type, name, opts });
      return undefined;
    };
    const args = { bucket: 'states', region: 'eu-central-1', keepVersions: 30, keepDays: 7 };
    const backend = new StateBackend('state', { ...args, ...more }, { transformations: [record] });
    url = await new Promise((resolve) => backend.url.apply(resolve));
    await pulumi.runtime.disconnect();
    for (const [type, seen] of options) {
      const given = inputs.get(type);
      if (given && type !== 'prox-ops:backend:StateBackend') found.push({ ...seen, inputs: given });
    }
  }

  function only(kind: string): Registration {
    const matches = found.filter(({ type }) => type.endsWith(`:${kind}`));
    assert.equal(matches.length, 1, kind);
    return matches[0] as Registration;
  }

  describe('encrypted with a KMS key', () => {
    before(() => build({ kmsKeyArn: KEY }));

    it('creates one resource of each type, as a child of the component and for the same bucket', () => {
      assert.deepEqual(found.map(({ type }) => type).sort(), KINDS);
      for (const { type, inputs, opts } of found) {
        assert.equal(inputs.bucket, 'states', type);
        assert.equal((opts.parent as { __pulumiType?: string }).__pulumiType, 'prox-ops:backend:StateBackend', type);
      }
    });

    it('protects and retains every resource', () => {
      for (const { type, opts } of found) assert.deepEqual([opts.protect, opts.retainOnDelete], [true, true], type);
    });

    it('does not delete a bucket that still has objects', () => {
      assert.equal(only('Bucket').inputs.forceDestroy, false);
    });

    it('enables versioning', () => {
      assert.deepEqual(only('BucketVersioning').inputs.versioningConfiguration, { status: 'Enabled' });
    });

    it('encrypts with the KMS key, through a bucket key', () => {
      assert.deepEqual(only('BucketServerSideEncryptionConfiguration').inputs.rules, [
        {
          applyServerSideEncryptionByDefault: { sseAlgorithm: 'aws:kms', kmsMasterKeyId: KEY },
          bucketKeyEnabled: true,
        },
      ]);
    });

    it('deletes old states by both number and age, and released locks only by age', () => {
      const [states, locks] = only('BucketLifecycleConfiguration').inputs.rules;
      assert.ok(states && locks);
      assert.deepEqual(states.noncurrentVersionExpiration, { newerNoncurrentVersions: 30, noncurrentDays: 7 });
      assert.deepEqual(states.filter, { prefix: '' });
      assert.equal(states.expiration?.days, undefined);
      assert.deepEqual(locks.noncurrentVersionExpiration, { noncurrentDays: 1 });
      assert.deepEqual(locks.filter, { prefix: '.pulumi/locks/' });
      assert.equal(locks.expiration, undefined);
      assert.deepEqual([states.status, locks.status], ['Enabled', 'Enabled']);
    });

    it('deletes the last version of a deleted file of the history by age, and no file that still exists', () => {
      const [, , history] = only('BucketLifecycleConfiguration').inputs.rules;
      assert.deepEqual(history?.filter, { prefix: '.pulumi/history/' });
      assert.deepEqual([history.noncurrentVersionExpiration, history.expiration], [{ noncurrentDays: 7 }, undefined]);
    });

    it('creates the lifecycle rules after versioning is enabled', () => {
      assert.deepEqual(dependencies('BucketLifecycleConfiguration'), ['BucketVersioning']);
    });

    it('blocks all public access before it sets the bucket policy', () => {
      assert.deepEqual(only('BucketPublicAccessBlock').inputs, {
        bucket: 'states',
        blockPublicAcls: true,
        blockPublicPolicy: true,
        ignorePublicAcls: true,
        restrictPublicBuckets: true,
      });
      assert.deepEqual(dependencies('BucketPolicy'), ['BucketPublicAccessBlock']);
    });

    it('makes the bucket owner the owner of every object', () => {
      assert.deepEqual(only('BucketOwnershipControls').inputs.rule, { objectOwnership: 'BucketOwnerEnforced' });
    });

    it('denies plain HTTP for the bucket and every object', () => {
      const plain = statement('DenyPlainHttp');
      assert.deepEqual(plain.Condition, { Bool: { 'aws:SecureTransport': 'false' } });
      assert.deepEqual(plain.Resource, ['arn:aws:s3:::states', 'arn:aws:s3:::states/*']);
      assert.deepEqual([plain.Effect, plain.Principal, plain.Action], ['Deny', '*', 's3:*']);
    });

    it('denies only writes that name another encryption or another key', () => {
      const algorithm = 's3:x-amz-server-side-encryption';
      const key = `${algorithm}-aws-kms-key-id`;
      assert.deepEqual(statement('DenyOtherEncryption').Condition, {
        Null: { [algorithm]: 'false' },
        StringNotEquals: { [algorithm]: 'aws:kms' },
      });
      assert.deepEqual(statement('DenyOtherKey').Condition, {
        Null: { [key]: 'false' },
        StringNotEquals: { [key]: KEY },
      });
    });

    it('outputs the URL of the state', () => {
      assert.equal(url, 's3://states?region=eu-central-1');
    });
  });

  describe("encrypted with S3's own keys", () => {
    before(() => build());

    it('configures no key', () => {
      assert.deepEqual(only('BucketServerSideEncryptionConfiguration').inputs.rules, [
        { applyServerSideEncryptionByDefault: { sseAlgorithm: 'AES256' }, bucketKeyEnabled: false },
      ]);
      assert.deepEqual(
        policy().map(({ Sid }) => Sid),
        ['DenyPlainHttp', 'DenyOtherEncryption'],
      );
    });
  });

  it('denies the objects, but not the settings of the bucket, to all but the allowed users and roles', async () => {
    const allowedArns = ['arn:aws:iam::111122223333:role/rollout'];
    await build({ allowedArns });
    const { Effect, Resource, Condition } = statement('DenyOtherPrincipals');
    assert.deepEqual(
      [Effect, Resource, Condition],
      ['Deny', 'arn:aws:s3:::states/*', { ArnNotLike: { 'aws:PrincipalArn': allowedArns } }],
    );
  });

  function policy(): Statement[] {
    return (JSON.parse(only('BucketPolicy').inputs.policy) as { Statement: Statement[] }).Statement;
  }

  function statement(sid: string): Statement {
    const found = policy().find(({ Sid }) => Sid === sid);
    assert.ok(found, sid);
    return found;
  }

  function dependencies(kind: string): string[] {
    const { dependsOn } = only(kind).opts;
    return (dependsOn as pulumi.Resource[]).map((resource) => (resource.constructor as { name: string }).name);
  }
});

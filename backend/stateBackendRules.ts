import type { s3 } from '@pulumi/aws/types/input';
import type { BackendConfig } from './config';

/** How S3 encrypts the objects in the bucket. */
function algorithmFor(kmsKeyArn: string | undefined): string {
  return kmsKeyArn ? 'aws:kms' : 'AES256';
}

export function encryptionRule({ kmsKeyArn }: BackendConfig): s3.BucketServerSideEncryptionConfigurationRule {
  return {
    applyServerSideEncryptionByDefault: {
      sseAlgorithm: algorithmFor(kmsKeyArn),
      ...(kmsKeyArn && { kmsMasterKeyId: kmsKeyArn }),
    },
    // Fewer requests to KMS: the engine writes the state after every step.
    bucketKeyEnabled: kmsKeyArn !== undefined,
  };
}

/** Locks of the Pulumi CLI. */
const LOCKS = '.pulumi/locks/';
/** Its copies of the state, which prox-ops deletes when they are old. */
const HISTORY = '.pulumi/history/';

/**
 * The bucket's lifecycle rules. Locks and the history need separate ones: each of their objects is written once, so its
 * single old version would never exceed the number to keep.
 */
export function lifecycleRules({ keepVersions, keepDays }: BackendConfig) {
  return [
    {
      id: 'keep-replaced-states',
      status: 'Enabled',
      filter: { prefix: '' },
      noncurrentVersionExpiration: {
        newerNoncurrentVersions: keepVersions,
        noncurrentDays: keepDays,
      },
      expiration: { expiredObjectDeleteMarker: true },
      abortIncompleteMultipartUpload: { daysAfterInitiation: 7 },
    },
    {
      id: 'forget-released-locks',
      status: 'Enabled',
      filter: { prefix: LOCKS },
      noncurrentVersionExpiration: { noncurrentDays: 1 },
    },
    {
      id: 'forget-deleted-history',
      status: 'Enabled',
      filter: { prefix: HISTORY },
      noncurrentVersionExpiration: { noncurrentDays: keepDays },
    },
  ];
}

interface Statement {
  Sid: string;
  Effect: 'Deny';
  Principal: '*';
  Action: string;
  Resource: string | string[];
  Condition: Record<string, Record<string, string | string[]>>;
}

const ALGORITHM = 's3:x-amz-server-side-encryption';
const KEY = 's3:x-amz-server-side-encryption-aws-kms-key-id';

/** Denied to everyone, including the bucket's owner. IAM decides who has access. */
export function policyStatements(bucketArn: string, { kmsKeyArn, allowedArns }: Partial<BackendConfig>): Statement[] {
  const objects = `${bucketArn}/*`;
  return [
    deny('DenyPlainHttp', 's3:*', [bucketArn, objects], { Bool: { 'aws:SecureTransport': 'false' } }),
    denyOther('DenyOtherEncryption', objects, ALGORITHM, algorithmFor(kmsKeyArn)),
    ...(kmsKeyArn ? [denyOther('DenyOtherKey', objects, KEY, kmsKeyArn)] : []),
    ...(allowedArns ? [denyOthers(objects, allowedArns)] : []),
  ];
}

/** Only for the objects, so that an administrator can still correct a wrong list. */
function denyOthers(objects: string, arns: string[]): Statement {
  return deny('DenyOtherPrincipals', 's3:*', objects, { ArnNotLike: { 'aws:PrincipalArn': arns } });
}

/**
 * Denies writes whose header names another encryption. The Pulumi CLI sends no such header and gets the bucket's default.
 * The `Null` condition is needed because StringNotEquals also matches an absent header.
 */
function denyOther(sid: string, objects: string, header: string, expected: string): Statement {
  return deny(sid, 's3:PutObject', objects, { Null: { [header]: 'false' }, StringNotEquals: { [header]: expected } });
}

function deny(Sid: string, Action: string, Resource: string | string[], Condition: Statement['Condition']): Statement {
  return { Sid, Effect: 'Deny', Principal: '*', Action, Resource, Condition };
}

import { Bucket } from '@pulumi/aws/s3/bucket';
import { BucketLifecycleConfiguration } from '@pulumi/aws/s3/bucketLifecycleConfiguration';
import { BucketOwnershipControls } from '@pulumi/aws/s3/bucketOwnershipControls';
import { BucketPolicy } from '@pulumi/aws/s3/bucketPolicy';
import { BucketPublicAccessBlock } from '@pulumi/aws/s3/bucketPublicAccessBlock';
import { BucketServerSideEncryptionConfiguration } from '@pulumi/aws/s3/bucketServerSideEncryptionConfiguration';
import { BucketVersioning } from '@pulumi/aws/s3/bucketVersioning';
import * as pulumi from '@pulumi/pulumi';
import { encryptionRule, lifecycleRules, policyStatements } from './stateBackendRules';
import type { BackendConfig } from './config';

const NO_PUBLIC_ACCESS = {
  blockPublicAcls: true,
  blockPublicPolicy: true,
  ignorePublicAcls: true,
  restrictPublicBuckets: true,
};

/**
 * The private S3 bucket for the state of stacks: versioned, encrypted, TLS only. Protected and retained,
 * because Pulumi cannot manage a cluster without its state.
 */
export class StateBackend extends pulumi.ComponentResource {
  /** For `pulumi login` and PULUMI_BACKEND_URL. */
  readonly url: pulumi.Output<string>;

  constructor(name: string, args: BackendConfig & { region: string }, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:backend:StateBackend', name, {}, opts);
    const { bucket, arn } = new Bucket(name, { bucket: args.bucket, forceDestroy: false }, this.kept());
    new BucketOwnershipControls(name, { bucket, rule: { objectOwnership: 'BucketOwnerEnforced' } }, this.kept());
    new BucketServerSideEncryptionConfiguration(name, { bucket, rules: [encryptionRule(args)] }, this.kept());

    const versioningConfiguration = { status: 'Enabled' };
    const versioning = new BucketVersioning(name, { bucket, versioningConfiguration }, this.kept());
    new BucketLifecycleConfiguration(name, { bucket, rules: lifecycleRules(args) }, this.kept(versioning));

    const block = new BucketPublicAccessBlock(name, { bucket, ...NO_PUBLIC_ACCESS }, this.kept());
    const policy = arn.apply((bucketArn) =>
      JSON.stringify({ Version: '2012-10-17', Statement: policyStatements(bucketArn, args) }),
    );
    // Depends on the access block, because S3 refuses two concurrent changes of a bucket's access.
    new BucketPolicy(name, { bucket, policy }, this.kept(block));

    this.url = pulumi.interpolate`s3://${bucket}?region=${args.region}`;
    this.registerOutputs({ url: this.url });
  }

  private kept(...dependsOn: pulumi.Resource[]): pulumi.CustomResourceOptions {
    return { parent: this, protect: true, retainOnDelete: true, dependsOn };
  }
}

import * as pulumi from '@pulumi/pulumi';
import { StateBackend } from './stateBackend';
import { BACKEND_KEYS, validateBackend } from './config';

const config = new pulumi.Config();
const given = Object.fromEntries(BACKEND_KEYS.map((key) => [key, config.get(key)]));
const { bucket, keepVersions, keepDays, kmsKeyArn, allowedArns } = validateBackend(given);

const backend = new StateBackend('state', {
  bucket,
  region: new pulumi.Config('aws').require('region'),
  encryption: kmsKeyArn === undefined ? { algorithm: 'AES256' } : { algorithm: 'aws:kms', keyArn: kmsKeyArn },
  retention: { versions: keepVersions, days: keepDays },
  ...(allowedArns && { allowedArns }),
});

/** For `pulumi login` or PULUMI_BACKEND_URL. */
export const backendUrl = backend.url;

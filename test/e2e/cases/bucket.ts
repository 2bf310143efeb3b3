import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as s3 from '@aws-sdk/client-s3';
import { policyStatements } from '../../../backend/stateBackendRules';
import { LAB_STACK } from '../../../lab/inventory/project';
import { freePorts } from '../../../lab/kubernetes/ports';
import { S3_REGION, S3Server } from '../../../lab/s3/server';
import { createAuthority, issue } from '../../../lab/world/certificates';
import { ensureTools } from '../../../tools/index';
import type { EngineLab } from '../../support/engine-lab';

const BUCKET = 'states';
const FOLDER = 'clusters';
const STATE = `${FOLDER}/.pulumi/stacks/prox-ops/${LAB_STACK}.json`;
const ADMINISTRATOR = { accessKeyId: 'lab', secretAccessKey: 'only-for-the-lab' };
const OPERATOR = { accessKeyId: 'operator', secretAccessKey: 'only-for-the-lab-as-well' };

/** The permissions in docs/state.md. */
const NEEDED = {
  bucket: ['s3:ListBucket'],
  objects: ['s3:GetObject', 's3:PutObject', 's3:DeleteObject'],
};

/**
 * Adds the tests that build the cluster to this suite. Its state is in a real S3 server with TLS, used with only the
 * documented permissions.
 */
export function buildInBucket(engine: EngineLab): void {
  let secure: S3Server;
  let plain: S3Server;
  let client: s3.S3Client;
  let trusted: string;

  before(async () => {
    await startServers();
    client = clientFor(secure, ADMINISTRATOR);
    await client.send(new s3.CreateBucketCommand({ Bucket: BUCKET }));
    const versions = { Bucket: BUCKET, VersioningConfiguration: { Status: 'Enabled' as const } };
    await client.send(new s3.PutBucketVersioningCommand(versions));
    await client.send(new s3.PutBucketPolicyCommand({ Bucket: BUCKET, Policy: bucketPolicy() }));
    Object.assign(engine.environment, {
      PULUMI_BACKEND_URL: secure.backendUrl(`${BUCKET}/${FOLDER}`),
      AWS_ACCESS_KEY_ID: OPERATOR.accessKeyId,
      AWS_SECRET_ACCESS_KEY: OPERATOR.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: 'true',
    });
  });

  after(async () => {
    client?.destroy();
    await secure?.stop();
    await plain?.stop();
  });

  /** Starts a server with TLS and one without, both with the same objects. */
  async function startServers(): Promise<void> {
    const host = `127.${engine.lab.world.network.base}.0.2`;
    const folder = join(dirname(engine.project), 's3');
    mkdirSync(folder, { mode: 0o700 });
    const authority = await createAuthority({ commonName: 'S3', algorithm: 'ecdsa' });
    const { crt, key } = await issue(authority, { commonName: host, ips: [host], server: true });
    const tls = { certificate: join(folder, 'tls.crt'), key: join(folder, 'tls.key') };
    writeFileSync(tls.certificate, crt);
    writeFileSync(tls.key, key, { mode: 0o600 });
    trusted = authority.crt;
    for (const variable of ['SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS']) {
      const own = readFileSync(engine.lab.processEnvironment()[variable] ?? '', 'utf8');
      engine.environment[variable] = join(folder, `${variable}.crt`);
      writeFileSync(engine.environment[variable], `${own}\n${trusted}`);
    }
    // For S3 it takes precedence over SSL_CERT_FILE.
    engine.environment.AWS_CA_BUNDLE = engine.environment.SSL_CERT_FILE ?? '';
    const [one = 0, other = 0] = await freePorts(host, 2);
    const { versitygw: binary } = await ensureTools(['versitygw']);
    const common = { binary, directory: folder, host, credentials: ADMINISTRATOR, users: [OPERATOR] };
    secure = new S3Server({ ...common, port: one, tls });
    plain = new S3Server({ ...common, port: other });
    await secure.start();
    await plain.start();
  }

  function clientFor(server: S3Server, credentials: typeof OPERATOR): s3.S3Client {
    const requestHandler = { httpsAgent: { ca: trusted } };
    return new s3.S3Client({
      endpoint: server.endpoint,
      region: S3_REGION,
      forcePathStyle: true,
      credentials,
      requestHandler,
    });
  }

  /** The component's rule against plain HTTP. This server does not support rules on encryption headers. */
  function bucketPolicy(): string {
    const arn = `arn:aws:s3:::${BUCKET}`;
    const [noPlainHttp] = policyStatements(arn, {});
    const allowed = (Action: string[], Resource: string) => ({
      Effect: 'Allow',
      Principal: { AWS: OPERATOR.accessKeyId },
      Action,
      Resource,
    });
    const Statement = [noPlainHttp, allowed(NEEDED.bucket, arn), allowed(NEEDED.objects, `${arn}/*`)];
    return JSON.stringify({ Version: '2012-10-17', Statement });
  }

  async function versions(): Promise<number> {
    const { Versions = [] } = await client.send(new s3.ListObjectVersionsCommand({ Bucket: BUCKET, Prefix: STATE }));
    return Versions.filter(({ Key }) => Key === STATE).length;
  }

  it('is built with only the documented permissions, and every version of its state is kept', async () => {
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();

    const kept = await versions();
    assert.ok(kept > 30, `${kept} versions`);
  });

  it('refuses the same user over plain HTTP', async () => {
    const object = new s3.GetObjectCommand({ Bucket: BUCKET, Key: STATE });
    const [overTls, inPlain] = [clientFor(secure, OPERATOR), clientFor(plain, OPERATOR)];
    assert.ok((await (await overTls.send(object)).Body?.transformToString())?.includes('"deployment"') !== undefined);
    await assert.rejects(inPlain.send(object), /AccessDenied|explicit deny/);
    overTls.destroy();
    inPlain.destroy();
    const PULUMI_BACKEND_URL = plain.backendUrl(`${BUCKET}/${FOLDER}`);
    const up = await engine.proxOpsWith({ PULUMI_BACKEND_URL }, 'up');
    assert.equal(up.code, 2, up.output);
    assert.match(up.output, /cannot be read/);
  });
}

import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { GATEWAY } from '../../../lab/real/site';
import { S3_REGION, S3Server } from '../../../lab/s3/server';

/** `bucket.ts VERSITYGW FOLDER`, in the lab's network: serves a bucket until its input ends, and prints its URL. */
async function main([binary = '', directory = '']: string[]): Promise<void> {
  const { AWS_ACCESS_KEY_ID: accessKeyId = '', AWS_SECRET_ACCESS_KEY: secretAccessKey = '' } = process.env;
  const credentials = { accessKeyId, secretAccessKey };
  const server = new S3Server({ binary, directory, host: GATEWAY, port: 9000, credentials });
  await server.start();
  process.stdin.resume().once('end', () => void server.stop());
  const client = new S3Client({ endpoint: server.endpoint, region: S3_REGION, forcePathStyle: true, credentials });
  await client.send(new CreateBucketCommand({ Bucket: 'state' }));
  client.destroy();
  console.log(server.backendUrl('state'));
}

void main(process.argv.slice(2));

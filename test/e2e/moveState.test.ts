import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { freePorts } from '../../lab/kubernetes/ports';
import { S3Server } from '../../lab/s3/server';
import { ensureTools } from '../../tools/index';
import { blocksOf } from '../support/runbooks';
import { REPOSITORY } from '../support/stack-files';
import { EarlierCluster, SAVED } from '../compat/earlierCluster';
import { RELEASES } from '../compat/releases';

describe('a cluster with the access that `init` saved', function () {
  this.timeout(600_000);
  let cluster: EarlierCluster;

  before(async () => {
    cluster = await EarlierCluster.start(RELEASES['0.2.0']);
    await cluster.describe();
    await cluster.succeeds('up');
  });
  after(() => cluster?.engine.close());

  it('has its state in a bucket after the runbook', async () => {
    const { project, environment, lab } = cluster.engine;
    const [host, directory] = [`127.${lab.world.network.base}.0.1`, join(dirname(project), 's3')];
    const credentials = { accessKeyId: 'lab', secretAccessKey: 'only-for-the-lab' };
    const [port = 0] = await freePorts(host, 1);
    const { versitygw: binary } = await ensureTools(['versitygw']);
    const server = new S3Server({ binary, directory, host, port, credentials });
    mkdirSync(join(directory, 'objects/states'), { recursive: true });
    Object.assign(environment, {
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: 'true',
      BUCKET_URL: server.backendUrl('states'),
    });
    // The secrets in the stack file must still open, too.
    writeFileSync(join(project, 'webhook'), `http://${host}:1/only-for-the-lab`);
    await cluster.succeeds('secrets', 'set', 'webhook', 'webhook');
    await server.start();
    try {
      const npx = `npx() { shift; "${process.execPath}" "${REPOSITORY}/driver/bin/prox-ops.js" "$@"; }`;
      const script = [npx, ...blocksOf('move-state').map(({ text }) => text)].join('\n');
      const { code, output } = await cluster.run('bash', '-euc', script);
      assert.equal(code, 0, output);
      assert.match(output, /nothing to|no node/i);
      assert.ok(existsSync(join(directory, 'objects/states/.pulumi/stacks/prox-ops/lab.json')));
      assert.equal(existsSync(join(project, SAVED, 'state')), false);
    } finally {
      await server.stop();
    }
  });
});

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundleText, fingerprint, type SecretsBundle } from '../../driver/features/secrets/bundle';
import { EngineLab } from '../support/engine-lab';
import { someSecrets } from '../support/secrets-bundle';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];

describe('importing the Talos secrets after the state was lost', () => {
  let engine: EngineLab;
  let bundle: SecretsBundle;
  let copy: string;

  before(async () => {
    engine = await EngineLab.start({ base: 153, nodes: NODES });
    bundle = await someSecrets();
    copy = join(engine.project, 'copy.yaml');
    writeFileSync(copy, bundleText(bundle), { mode: 0o600 });
  });

  after(async () => {
    await engine?.close();
  });

  it('refuses a truncated copy', async () => {
    const cut = join(engine.project, 'cut.yaml');
    writeFileSync(cut, bundleText(bundle).slice(0, 200));
    const { code, output } = await engine.proxOps('secrets', 'import', cut);
    assert.equal(code, 2, output);
    assert.match(output, /is not a complete secrets\.yaml/);
  });

  it('imports only the secrets into an empty state, and protects them', async () => {
    const { code, output } = await engine.proxOps('secrets', 'import', copy);
    assert.equal(code, 0, output);
    assert.match(output, new RegExp(`OS authority ${fingerprint(bundle)}\\) were imported`));
    for (const secret of [bundle.cluster.secret, bundle.certs.os.key]) assert.equal(output.includes(secret), false);
    const checked = await engine.proxOps('secrets', 'check', copy);
    assert.equal(checked.code, 0, checked.output);
    const ages = await engine.proxOps('secrets');
    assert.match(ages.output, /are protected from deletion in the state/);
    assert.deepEqual(engine.lab.status().vms, []);
  });

  it('accepts the same secrets again, and refuses those of another cluster', async () => {
    const again = await engine.proxOps('secrets', 'import', copy);
    assert.equal(again.code, 0, again.output);
    assert.match(again.output, /already has these secrets/);
    writeFileSync(copy, bundleText(await someSecrets()));
    const other = await engine.proxOps('secrets', 'import', copy);
    assert.equal(other.code, 2, other.output);
    assert.match(other.output, /has the secrets of another cluster/);
  });
});

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { CommandError, ExitCode } from '../../../../driver/run/exit';
import { bundleText, type SecretsBundle } from '../../../../driver/features/secrets/bundle';
import { mustBeSame, readCopy, readIdentities, writeCopy } from '../../../../driver/features/secrets/copy';
import { someSecrets } from '../../../support/secrets-bundle';
import { temporaryFolder } from '../../../tools/fakes';

describe('a copy of the Talos secrets', () => {
  const folder = temporaryFolder();
  let bundle: SecretsBundle;
  let file: string;

  const values = (): string[] => [bundle.cluster.secret, bundle.trustdinfo.token, bundle.certs.os.key];

  before(async () => {
    bundle = await someSecrets();
  });

  beforeEach(() => {
    file = join(folder.path, 'copy');
  });

  async function refused(act: Promise<unknown>, ...patterns: RegExp[]): Promise<void> {
    await assert.rejects(act, (error: unknown) => {
      assert.ok(error instanceof CommandError);
      for (const pattern of patterns) assert.match(error.message, pattern);
      for (const value of values()) assert.equal(error.message.includes(value), false);
      return true;
    });
  }

  it('is a secrets.yaml with mode 0600 that can be read again', async () => {
    await writeCopy(bundle, 'prod', { file, recipients: [] });
    assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.deepEqual(await readCopy(file, []), bundle);
    assert.deepEqual(readdirSync(folder.path), ['copy']);
  });

  it('contains no plain text when it is encrypted, and only the recipient can decrypt it', async () => {
    const [ours, another] = [await generateX25519Identity(), await generateX25519Identity()];
    await writeCopy(bundle, 'prod', { file, recipients: [await identityToRecipient(ours)] });
    const text = readFileSync(file, 'utf8');
    for (const value of values()) assert.equal(text.includes(value), false);
    const identities = join(folder.path, 'identity');
    writeFileSync(identities, `# public key: age1...\n${ours}\n`);
    assert.deepEqual(await readCopy(file, readIdentities(identities)), bundle);
    await refused(readCopy(file, [another]), /encrypted for another identity/);
    await refused(readCopy(file, []), /--identity/);
  });

  it('refuses an invalid recipient and leaves no file', async () => {
    await refused(writeCopy(bundle, 'prod', { file, recipients: ['age1nonsense'] }), /--recipient.*age1nonsense/);
    assert.deepEqual(readdirSync(folder.path), []);
  });

  it('does not overwrite an existing file', async () => {
    writeFileSync(file, 'another cluster');
    await refused(writeCopy(bundle, 'prod', { file, recipients: [] }), /already exists/);
    assert.equal(readFileSync(file, 'utf8'), 'another cluster');
  });

  it('is refused if it is truncated at any line', async () => {
    await writeCopy(bundle, 'prod', { file, recipients: [] });
    const lines = readFileSync(file, 'utf8').split('\n');
    for (let kept = 0; kept < lines.length - 1; kept += 1) {
      writeFileSync(file, lines.slice(0, kept).join('\n'));
      await refused(readCopy(file, []), /copy (has a wrong checksum|is not a complete secrets\.yaml)/);
    }
  });

  it('is refused if the encrypted text is truncated', async () => {
    const identity = await generateX25519Identity();
    await writeCopy(bundle, 'prod', { file, recipients: [await identityToRecipient(identity)] });
    const text = readFileSync(file, 'utf8');
    writeFileSync(file, text.slice(0, text.length / 2));
    await refused(readCopy(file, [identity]), /is damaged/);
  });

  it('is refused after a manual change, because of its checksum', async () => {
    await writeCopy(bundle, 'prod', { file, recipients: [] });
    writeFileSync(file, readFileSync(file, 'utf8').replace(/token: .*/, 'token: abcdef'));
    await refused(readCopy(file, []), /has a wrong checksum/);
  });

  it('can also be a secrets.yaml of talosctl', async () => {
    writeFileSync(file, bundleText(bundle));
    assert.deepEqual(await readCopy(file, []), bundle);
  });

  it('is refused if a key does not match its certificate', async () => {
    const { certs } = await someSecrets();
    const mixed = { ...bundle, certs: { ...bundle.certs, etcd: { ...bundle.certs.etcd, key: certs.etcd.key } } };
    writeFileSync(file, bundleText(mixed));
    await refused(readCopy(file, []), /:\n {2}certs\.etcd: the key /);
  });

  it('is refused if it is from another cluster, or if a value differs', async () => {
    const foreign = await someSecrets();
    const refusal = (found: SecretsBundle, message: RegExp) =>
      assert.throws(() => mustBeSame(file, found, bundle), { exitCode: ExitCode.blocked, message });
    refusal(foreign, /another cluster/);
    refusal({ ...bundle, trustdinfo: foreign.trustdinfo }, /other values .* trustdinfo\.token/);
    mustBeSame(file, structuredClone(bundle), bundle);
  });
});

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { parse } from 'yaml';
import { ciliumRelease } from '../../config/addOns/ciliumRelease';
import { readPatchFile } from '../../config/reading/patchFiles';
import { documentsIn } from '../../config/reading/patchText';
import { readSavedText } from '../../config/reading/textFile';
import { parsePins } from '../../config/shapes/pins';
import { passphrasesFrom, secretFrom } from '../../driver/cli/ask';
import { readTextFile } from '../../config/reading/textFile';
import { passphraseProblem } from '../../driver/engine/pulumi/engineFailure';
import { passphraseIn } from '../../driver/engine/project/passphrase';
import { findKubeconfig, findTalosconfig } from '../../driver/features/inspect/credentials';
import { readTalosconfig } from '../../driver/features/power/access';
import { bundleText } from '../../driver/features/secrets/bundle';
import { readCopy, readIdentities, writeCopy } from '../../driver/features/secrets/copy';
import { SAVED_FORMS } from '../support/saved-forms';
import { someSecrets } from '../support/secrets-bundle';
import { production, REPOSITORY } from '../support/stack-files';
import { temporaryFolder } from '../tools/fakes';

const KUBECONFIG = `clusters:
  - { name: a, cluster: { server: 'https://192.0.2.9:6443' } }
contexts:
  - { name: a, context: { cluster: a } }
current-context: a
`;
const TALOSCONFIG = 'context: home\ncontexts:\n  home:\n    endpoints: [192.0.2.11]\n';

describe('a file that a user brings', () => {
  const folder = temporaryFolder();
  const file = () => join(folder.path, 'saved');
  const shipped = (name: string) => () => readFileSync(join(REPOSITORY, name), 'utf8');
  let identity: string;
  const copy = async (...recipients: string[]) => {
    await writeCopy(await someSecrets(), 'home', { file: file(), recipients });
    return readFileSync(file(), 'utf8');
  };
  const values = () => {
    const config = production();
    return ciliumRelease({ ...config, cilium: { ...config.cilium!, values: 'saved' } }, folder.path)?.values;
  };

  before(async () => {
    identity = await generateX25519Identity();
  });

  /** The last entry says that sops or Git reads it, too, so it must be UTF-8. */
  const kinds: [kind: string, text: () => string | Promise<string>, read: () => unknown, isUtf8?: true][] = [
    ['a passphrase', () => 'grüne Äpfel\n', () => secretFrom(file(), 'backupPassphrase')],
    ['an age key', () => `# created today\n${identity}\n`, () => readIdentities(file())],
    ['a kubeconfig', () => KUBECONFIG, () => findKubeconfig({ kubeconfig: file() })],
    ['a talosconfig', () => TALOSCONFIG, () => findTalosconfig({ talosconfig: file() })],
    ['a talosconfig for start', () => TALOSCONFIG, () => parse(readTalosconfig(file(), 'home', true))],
    ['a secrets.yaml', async () => bundleText(await someSecrets()), () => readCopy(file(), [])],
    ['a copy of the secrets', () => copy(), () => readCopy(file(), [])],
    ['an encrypted copy', async () => copy(await identityToRecipient(identity)), () => readCopy(file(), [identity])],
    ['versions.yaml', shipped('versions.yaml'), () => parsePins(readSavedText(file(), 'a file'), file())],
    [
      'a patch',
      () => 'machine:\n  sysctls: { a: "1" }\n',
      () => documentsIn(readPatchFile(folder.path, 'saved')),
      true,
    ],
    ["Cilium's values", shipped('cilium.yaml'), values, true],
  ];
  for (const [kind, textOf, read, isUtf8] of kinds)
    it(`gives the same in every form: ${kind}`, async () => {
      const text = await textOf();
      writeFileSync(file(), text);
      const clean = await read();
      assert.ok(clean);
      for (const [form, saved] of Object.entries(SAVED_FORMS)) {
        writeFileSync(file(), saved(text));
        if (isUtf8 && form.startsWith('UTF-16')) assert.throws(read, /Save it as UTF-8/);
        else assert.deepEqual(await read(), clean, form);
      }
    });

  it('is refused as a secret if its encoding is not known', () => {
    writeFileSync(file(), Buffer.from('grüne Äpfel', 'latin1'));
    assert.throws(() => secretFrom(file(), 'backupPassphrase'), /Save it as UTF-8/);
  });

  it('is refused with the line at which PowerShell has appended UTF-16', () => {
    writeFileSync(file(), Buffer.concat([Buffer.from('a: 1\r\nb: 2\r\n'), Buffer.from('c: 3\r\n', 'utf16le')]));
    for (const read of [() => readTextFile(file(), 'a patch', 1), () => secretFrom(file(), 'backupPassphrase')])
      assert.throws(read, /UTF-16 from line 3 on.*Save it as UTF-8/);
  });

  it('is named as the cause of a wrong passphrase if it has a byte order mark or UTF-16', () => {
    const messageFor = (saved: string | Buffer): string => {
      writeFileSync(file(), saved);
      const environment = { PULUMI_CONFIG_PASSPHRASE_FILE: basename(file()) };
      return passphraseProblem('incorrect passphrase', environment, folder.path)?.message ?? '';
    };
    assert.match(messageFor('\ufeffcorrect horse'), /begins with a byte order mark/);
    assert.match(messageFor(SAVED_FORMS['UTF-16']!('correct horse')), /has UTF-16.* without a byte order mark/);
    assert.match(messageFor('correct horse'), /this stack's secrets\.$/);
  });

  it('still opens an archive that an earlier release has encrypted with its garbled text', () => {
    const bytes = SAVED_FORMS['UTF-16']!('correct horse\n');
    writeFileSync(file(), bytes);
    assert.deepEqual(passphrasesFrom(file(), '--passphrase-file'), [bytes.toString().trim(), 'correct horse']);
  });

  it('is the passphrase of the state as Pulumi reads it', async () => {
    const read = () => passphraseIn({ PULUMI_CONFIG_PASSPHRASE_FILE: file() }, folder.path);
    writeFileSync(file(), '\ufeffcorrect horse\u0085\r\n');
    assert.equal(await read(), '\ufeffcorrect horse');
    writeFileSync(file(), SAVED_FORMS['UTF-16']!('correct horse'));
    await assert.rejects(read, /UTF-16/);
  });

  it('may end with an empty document, and has the line of a tab in its error', () => {
    writeFileSync(file(), `${KUBECONFIG}---\n`);
    assert.equal(findKubeconfig({ kubeconfig: file() }).context, 'a');
    writeFileSync(file(), TALOSCONFIG.replace('  home:', '\thome:'));
    assert.throws(() => findTalosconfig({ talosconfig: file() }), /line 3: Tabs/);
  });
});

import assert from 'node:assert/strict';
import { checkStackText } from '../../driver/stack/stackDocument';
import { BRIEF, briefPatched, folders, problemsIn } from '../support/typed-stacks';

const KIB = 1024;
const manifest = (contents: unknown): object => ({ cluster: { inlineManifests: [{ name: 'large', contents }] } });
const withManifest = (contents: unknown): string => briefPatched(JSON.stringify([manifest(contents)]));
const fits = (text: string, directory?: string): boolean => checkStackText(text, directory).problems.length === 0;

describe('the size of the settings in a stack file', () => {
  const folder = folders();

  it('is refused above the limit of Pulumi, at the largest entry', () => {
    assert.ok(fits(withManifest(`# ${'a'.repeat(120 * KIB)}`)));
    assert.match(
      problemsIn(withManifest(`# ${'a'.repeat(150 * KIB)}`)),
      /line 15, prox-ops:talos\.patches\.cluster\.0\.cluster\.inlineManifests\.0\.contents: .* 15\d KiB.* 128 KiB.* patch file/,
    );
  });

  it('includes the escapes that Pulumi adds', () => {
    assert.match(problemsIn(withManifest('# "<a>"\n'.repeat(6 * KIB))), /128 KiB/);
  });

  it('includes the settings of the owner, and a secret with its decrypted length', () => {
    const withSecret = (kib: number): string =>
      `${BRIEF}  photos:archive: { secure: 'v1:AAAA:${Buffer.alloc(kib * KIB).toString('base64')}' }\n`;
    assert.ok(fits(withSecret(120)));
    assert.match(problemsIn(withSecret(130)), /photos:archive: .*128 KiB/);
  });

  it('does not include patch files', () => {
    const directory = folder({ 'large.yaml': JSON.stringify(manifest(`# ${'a'.repeat(150 * KIB)}`)) });
    assert.ok(fits(briefPatched('["@large.yaml"]'), directory));
  });
});

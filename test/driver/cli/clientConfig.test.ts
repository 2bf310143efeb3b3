import assert from 'node:assert/strict';
import { parseDocument } from 'yaml';
import { usageText } from '../../../driver/cli/commands/clientConfig';
import { KUBECONFIG, TALOSCONFIG } from '../../../driver/features/secrets/clientConfig';

describe('what kubeconfig and talosconfig say about the file that they have written', () => {
  const own = parseDocument('current-context: admin@home\ncontext: home\n');

  it('is that the client uses it only if it is the default file', () => {
    assert.match(
      usageText(KUBECONFIG, own, KUBECONFIG.defaultFile(process.env)),
      /^kubectl now uses the context admin@home,/,
    );
  });

  it('is how to use any other file', () => {
    assert.equal(
      usageText(KUBECONFIG, own, '/my lab/home.yaml'),
      "The context admin@home was saved in /my lab/home.yaml. To use it: export KUBECONFIG='/my lab/home.yaml'",
    );
    assert.match(usageText(TALOSCONFIG, own, '/ups.yaml'), /context home was saved .* export TALOSCONFIG=\/ups\.yaml$/);
  });
});

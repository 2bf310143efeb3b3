import assert from 'node:assert/strict';
import { parseDocument } from 'yaml';
import { usageText } from '../../../driver/cli/commands/clientConfig';
import { KUBECONFIG, TALOSCONFIG } from '../../../driver/features/secrets/clientConfig';

describe('what kubeconfig and talosconfig say about the file that they have written', () => {
  const own = parseDocument('current-context: admin@home\ncontext: home\n');

  it('is that the client uses it only if it is the default file', () => {
    assert.match(usageText(KUBECONFIG, own, KUBECONFIG.defaultFile(process.env)), /^kubectl (?!.*export).*admin@home/);
  });

  it('is how to use any other file', () => {
    assert.match(usageText(KUBECONFIG, own, '/my lab/home'), /admin@home .* export KUBECONFIG='\/my lab\/home'$/);
    assert.match(usageText(TALOSCONFIG, own, '/ups.yaml'), / home .* export TALOSCONFIG=\/ups\.yaml$/);
  });
});

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { currentEntries } from '@prox-ops/operations/clients/kubeconfig';
import { stringify } from 'yaml';
import { findKubeconfig, findTalosconfig } from '../../../../driver/features/inspect/credentials';
import { temporaryFolder } from '../../../tools/fakes';

describe('the credentials of prox-ops inspect', () => {
  const folder = temporaryFolder();

  function file(name: string, content: object | string): string {
    writeFileSync(join(folder.path, name), typeof content === 'string' ? content : stringify(content));
    return join(folder.path, name);
  }

  const kubeconfig = (name: string): string =>
    file(name, {
      'current-context': name,
      contexts: [{ name, context: { cluster: name, user: name } }],
      clusters: [{ name, cluster: { server: `https://${name}.invalid`, 'certificate-authority': 'ca.crt' } }],
      users: [{ name, user: { token: `token-${name}` } }],
    });

  it('merges the files of KUBECONFIG, and resolves their paths, as kubectl does', () => {
    const env = { KUBECONFIG: [join(folder.path, 'absent'), kubeconfig('home'), kubeconfig('work')].join(delimiter) };
    assert.equal(findKubeconfig({}, env).context, 'home');
    const { cluster, user } = currentEntries(findKubeconfig({ context: 'work' }, env).text);
    assert.deepEqual(cluster, { server: 'https://work.invalid', 'certificate-authority': join(folder.path, 'ca.crt') });
    assert.deepEqual(user, { token: 'token-work' });
    assert.equal(findKubeconfig({ kubeconfig: kubeconfig('lab') }, env).context, 'lab');
    assert.throws(() => findKubeconfig({ context: 'hom' }, env), /no context hom\..*--context: home, work/);
  });

  it('selects a context of the talosconfig', () => {
    const env = { TALOSCONFIG: file('talos', { context: 'a', contexts: { a: { ca: '1' }, b: { ca: '2' } } }) };
    assert.equal(findTalosconfig({}, env).context, 'a');
    const { text } = findTalosconfig({ talosContext: 'b' }, env);
    assert.deepEqual(JSON.parse(text), { context: 'b', contexts: { b: { ca: '2' } } });
  });

  it('names a missing or a wrong file, without quoting it', () => {
    const [absent, broken] = [join(folder.path, 'absent'), file('broken', 'key: [hunter2\n  b: }')];
    assert.throws(() => findKubeconfig({ kubeconfig: absent }), /There is no kubeconfig at .*absent/);
    assert.throws(() => findTalosconfig({ talosconfig: absent }), /There is no talosconfig at .*absent/);
    assert.throws(() => findTalosconfig({ talosconfig: kubeconfig('home') }), /is not a talosconfig/);
    assert.throws(() => findKubeconfig({ kubeconfig: broken }), {
      message: `${broken}: This is not valid YAML at line 1: A key lacks its colon, or the space after it.`,
    });
  });
});

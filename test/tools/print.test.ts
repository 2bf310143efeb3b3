import assert from 'node:assert/strict';
import { say, wrapped } from '../../tools/print';

function shown(text: string, screen: { isTTY?: boolean; columns?: number }): string {
  let written = '';
  say(text, { ...screen, write: (part) => (written += part) });
  return written;
}

describe('text for a person', () => {
  const LONG = 'The stack file is written, and Proxmox accepts the token. To build the cluster: npx prox-ops up';

  it('breaks between words at the width of the terminal, which is 80 if it reports none', () => {
    const lines = 'The stack file is written, and Proxmox accepts the token. To build the cluster:\nnpx prox-ops up\n';
    assert.equal(shown(LONG, { isTTY: true, columns: 90 }), lines);
    assert.equal(shown(LONG, { isTTY: true, columns: 0 }), lines);
  });

  it('stays on one line in a pipe', () => {
    assert.equal(shown(LONG, {}), `${LONG}\n`);
  });

  for (const piece of [
    'npx prox-ops roll --set rollout.acceptMissing=shop/debug --stack home',
    'pveum role add ProxOps --privs "VM.Audit, VM.Allocate and VM.Clone"',
    'pveum role add ProxOps 2> /dev/null; pveum role modify ProxOps --append 1',
    'git add . && git commit -m "add the cluster"',
    'PROX_OPS_TEARDOWN=home pulumi destroy --exclude-protected',
    '`startup: { downDelay: 600 }`',
    '/home/me/clusters/home/.prox-ops/stacks/home/proxmox-token',
    'https://factory.talos.dev/image/376567988ad370138ad8b2698212367b',
  ])
    it(`never breaks inside ${piece}`, () => {
      assert.deepEqual(wrapped(`Use this: ${piece} and try again.`, 20).split('\n'), [
        'Use this:',
        piece,
        'and try again.',
      ]);
    });

  it('breaks a sentence that only names a program', () => {
    assert.equal(
      wrapped("talosctl does not accept the node's patch", 20),
      "talosctl does not\naccept the node's\npatch",
    );
  });

  it('continues an item of a list below its text, and does not count colours', () => {
    assert.equal(wrapped('  ✗ one two three four', 14), '  ✗ one two\n    three four');
    assert.equal(wrapped('✓ etcd   one two three four', 20), '✓ etcd   one two\n         three four');
    assert.equal(wrapped('\u001B[31mone\u001B[39m two three', 9), '\u001B[31mone\u001B[39m two\nthree');
  });

  it('leaves the rows of a table and the lines of a script alone', () => {
    for (const line of [
      '│ one two │ three four │',
      '  # one two three four',
      "  -F 'a=1' -F 'b=2'",
      'gh secret set A # the key for sops',
    ])
      assert.equal(wrapped(line, 10), line);
  });
});

import { noInsecureOptions, proxmoxNoRootPassword, proxmoxTlsVerified } from '../../policies/proxmoxAccess';
import { secret, UNKNOWN } from '../support/policies';
import { testPolicy } from '../support/policy-cases';
import { cluster, described, withProps } from '../support/policy-cluster';

const provider = (props: Record<string, unknown>) => withProps(cluster(), 'proxmox', props);
const one = (props: object, type = 'command:local:Command') => [described(type, 'thing', props)];

describe('policies/proxmoxAccess', () => {
  testPolicy(proxmoxTlsVerified, ({ passes, fails, cannotRun }) => {
    passes('a verified certificate', cluster);
    fails('an unset option', () => provider({ insecure: undefined }), /PROXMOX_VE_INSECURE/);
    fails('insecure, as the engine writes it', () => provider({ insecure: 'true' }), /proxmox: .* insecure is true/);
    fails('insecure', () => provider({ insecure: true }), /insecure is true/);
    fails('http', () => provider({ endpoint: 'http://10.20.66.10:8006' }), /endpoint \(http:.*\) does not use https/);
    fails('no endpoint', () => provider({ endpoint: undefined }), /endpoint \(none\)/);
    cannotRun('insecure, over http', () => provider({ insecure: UNKNOWN.boolean, endpoint: 'http://x' }), /insecure/, [
      /https/,
    ]);
    cannotRun('the endpoint', () => provider({ endpoint: UNKNOWN.text }), /endpoint/);
  });

  testPolicy(proxmoxNoRootPassword, ({ passes, fails, cannotRun }) => {
    passes('an API token', cluster);
    fails(
      'a password',
      () => provider({ username: 'root@pam', password: secret('x'), apiToken: undefined }),
      /proxmox: .* password of root@pam/,
    );
    fails('a password without a user', () => provider({ password: secret('x') }), /a password of an unnamed user/);
    fails('root without a password', () => provider({ username: 'root@pam' }), /logs in as root@pam/);
    cannotRun('the password', () => provider({ password: UNKNOWN.text, username: 'root@pam' }), /password/, [
      /root@pam/,
    ]);
  });

  testPolicy(noInsecureOptions, ({ passes, fails, cannotRun }) => {
    passes('the cluster', cluster);
    passes('options that are false', () => one({ insecure: false, insecureSkipVerify: 'false', insecureNote: true }));
    for (const option of ['insecure', 'insecureSkipVerify', 'insecure-skip-tls-verify', 'skipTlsVerify'])
      fails(option, () => one({ a: { [option]: true } }), /thing: a\.\S+: .* TLS verification is off/);
    fails('as a text', () => one({ insecure: 'true' }), /thing: insecure/);
    fails(
      'in a kubeconfig',
      () => one({ kubeconfig: 'clusters:\n- cluster: {insecure-skip-tls-verify: true}' }),
      /thing: kubeconfig/,
    );
    fails('curl -k', () => one({ create: 'curl -s -k https://x' }), /thing: create/);
    fails('an argument', () => one({ create: 'kubectl --insecure-skip-tls-verify get nodes' }), /thing: create/);
    passes('an argument of that name elsewhere', () => one({ create: 'talosctl --nodes x get insecurely -k' }));
    cannotRun(
      'one option, while another is on',
      () => one({ insecure: UNKNOWN.boolean, skipVerify: true }),
      /insecure/,
      [/skipVerify/],
    );
  });
});

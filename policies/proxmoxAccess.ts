import { OWN_CODE, resourcePolicy } from './support/define';
import { isUsers } from './support/types';
import { walk } from './support/unknowns';

const PROVIDER = 'pulumi:providers:proxmoxve';

export const proxmoxTlsVerified = resourcePolicy(
  'proxmox-tls-verified',
  'Without a verified certificate, anyone on the network can steal the token that can delete every VM.',
  [PROVIDER],
  ({ resource, unknowns, report }) => {
    // The user's provider may take its settings from the environment, which a policy cannot see.
    const isOfUser = isUsers(resource);
    unknowns.attempt(() => {
      const insecure = resource.props.insecure as string | boolean | undefined;
      // The engine passes a provider's inputs as JSON text.
      if (String(insecure) === 'false' || (isOfUser && insecure === undefined)) return;
      const cause =
        insecure === undefined
          ? 'insecure is not set to false, so PROXMOX_VE_INSECURE applies'
          : `insecure is ${insecure}`;
      report(`${resource.name}: Anyone on the network could steal the API token, because ${cause}. ${OWN_CODE}`);
    });
    const endpoint = resource.props.endpoint as string | undefined;
    if (endpoint === undefined ? !isOfUser : !endpoint.startsWith('https://'))
      report(
        `${resource.name}: The API token could travel unencrypted, because the endpoint ` +
          `(${endpoint ?? 'none'}) does not use https. ${isOfUser ? 'Change it in your program.' : 'Set proxmox.endpoint.'}`,
      );
  },
);

export const proxmoxNoRootPassword = resourcePolicy(
  'proxmox-no-root-password',
  'The root password gives full access, and cannot be limited or revoked like an API token.',
  [PROVIDER],
  ({ resource, unknowns, report }) => {
    const input = (name: string) => unknowns.attempt(() => resource.props[name] as string | undefined);
    if (input('password') !== undefined)
      report(
        `${resource.name}: Its access cannot be limited like that of an API token, because it uses a ` +
          `password of ${input('username') ?? 'an unnamed user'}. ${OWN_CODE}`,
      );
    else if (input('username')?.startsWith('root@') === true)
      report(
        `${resource.name}: Its access cannot be limited like that of an API token, because it logs in as ` +
          `root@pam. ${OWN_CODE}`,
      );
  },
);

const OPTION =
  /^(?:tls|api|proxy|ssl)?_?(?:insecure|insecureSkipVerify|insecureSkipTlsVerify|skipTlsVerify|skipVerify|disableTls)$/i;
const IN_TEXT = [
  /\binsecure-skip-tls-verify:\s*true\b/,
  /\binsecureSkipVerify:\s*true\b/,
  /\b(?:curl|wget)\b[^\n;|&]*\s(?:-k|--insecure|--no-check-certificate)\b/,
  /(?:^|\s)--(?:insecure|insecure-skip-tls-verify)(?:=true)?(?:\s|$)/,
];

export const noInsecureOptions = resourcePolicy(
  'no-insecure-options',
  'Without verification, a connection can go to an attacker’s server.',
  [],
  ({ resource, unknowns, report }) => {
    if (resource.type === PROVIDER) return;
    walk(resource.props, unknowns, ({ path, key, value }) => {
      const option = OPTION.test(key.replaceAll('-', '')) && (value === true || value === 'true');
      if (option || (typeof value === 'string' && IN_TEXT.some((pattern) => pattern.test(value))))
        report(
          `${resource.name}: ${path}: The connection could go to an attacker, because TLS verification is off. ` +
            'Remove the option, and configure the certificate of your private CA instead.',
        );
    });
  },
);

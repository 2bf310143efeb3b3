import { Secret, type ResourceValidationPolicy } from '@pulumi/policy';
import { resourcePolicy } from './support/define';
import { secretIn } from './support/secretScan';
import { walk } from './support/unknowns';

/**
 * Paths of the inputs that Pulumi keeps as secrets, by URN. The SDK unwraps secrets before it passes them to a policy, but
 * not to a remediation, which runs just before the policies. So a remediation that changes nothing records them.
 */
const marks = new Map<string, Set<string>>();

export const secretMarks: ResourceValidationPolicy = {
  name: 'secret-marks',
  description: 'Records which inputs are secrets, for no-plaintext-secrets. Changes nothing.',
  enforcementLevel: 'remediate',
  remediateResource: ({ urn, props }) => {
    const found = new Set<string>();
    collectSecrets(props, '', found);
    marks.set(urn, found);
  },
};

/** Reads property descriptors, because the SDK's proxies unwrap secrets. */
function collectSecrets(value: unknown, path: string, found: Set<string>): void {
  if (value instanceof Secret) {
    found.add(path);
    return;
  }
  if (value === null || typeof value !== 'object') return;
  for (const [name, { value: inner }] of Object.entries(Object.getOwnPropertyDescriptors(value))) {
    if (name === 'length' && Array.isArray(value)) continue;
    collectSecrets(inner, Array.isArray(value) ? `${path}[${name}]` : path === '' ? name : `${path}.${name}`, found);
  }
}

export const noPlaintextSecrets = resourcePolicy(
  'no-plaintext-secrets',
  'A value that is not marked as a secret is readable in the state, in previews and in CI logs.',
  [],
  ({ resource, settings, unknowns, report }) => {
    const secrets = marks.get(resource.urn);
    if (!secrets) {
      report(
        `${resource.name}: Its secrets cannot be checked, because the policy secret-marks did not run. ` +
          'Set the level of secret-marks back to remediate.',
      );
      return;
    }
    walk(resource.props, unknowns, ({ path, key, value }) => {
      if (typeof value !== 'string' || isInside(path, secrets)) return;
      const kind = secretIn({ path: `${resource.type}.${path}`, key, value }, settings);
      // Never the value: messages are printed.
      if (kind !== undefined)
        report(
          `${resource.name}: ${path}: The state and the logs would show ${kind} in plain text. ` +
            'Wrap it in pulumi.secret(), or add its path and a reason to no-plaintext-secrets.allow.',
        );
    });
  },
);

function isInside(path: string, secrets: Set<string>): boolean {
  return [...secrets].some(
    (secret) => path === secret || path.startsWith(`${secret}.`) || path.startsWith(`${secret}[`),
  );
}

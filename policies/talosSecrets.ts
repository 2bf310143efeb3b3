import { OWN_CODE, resourcePolicy } from './support/define';
import { TALOS_SECRETS } from './support/types';

/** Without the Talos secrets the cluster must be rebuilt, even if every disk is intact. */
export const talosSecretsProtected = resourcePolicy(
  'talos-secrets-protected',
  'The Talos secrets are the identity of the cluster. Without protect, a destroy deletes them.',
  [TALOS_SECRETS],
  ({ resource, report }) => {
    if (resource.opts.protect) return;
    report(`A destroy would delete the Talos secrets, because they lack protect: true. ${OWN_CODE}`);
  },
);

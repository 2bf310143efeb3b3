import { join } from 'node:path';
import { OWN_FOLDER } from '@prox-ops/operations/runtime/files/privateFolder';

export { OWN_FOLDER };

/** Its subfolders, relative to the project. Existing projects have these names. */
export const OWN_PATHS = {
  /** The CAs that Pulumi's plugins trust. */
  certificates: join(OWN_FOLDER, 'certificates'),
  /** The event log of each run. */
  runs: join(OWN_FOLDER, 'runs'),
  /** The archive's version of files that exist with other contents, or belong outside of the project. */
  restored: join(OWN_FOLDER, 'restored'),
  /** The patch files of a pull request. */
  proposed: join(OWN_FOLDER, 'proposed'),
};

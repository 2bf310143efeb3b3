import { join } from 'node:path';

/** The folder of a project in which prox-ops keeps its own files. Git ignores it. */
export const OWN_FOLDER = '.prox-ops';

/** Its subfolders, relative to the project. Existing projects have these names. */
export const OWN_PATHS = {
  /** The credentials of each stack. */
  stacks: join(OWN_FOLDER, 'stacks'),
  /** The CAs that Pulumi's plugins trust. */
  certificates: join(OWN_FOLDER, 'certificates'),
  /** The event log of each run. */
  runs: join(OWN_FOLDER, 'runs'),
  /** Copies of the Talos secrets. */
  secrets: join(OWN_FOLDER, 'secrets'),
  /** The progress of a rebuild. */
  rebuild: join(OWN_FOLDER, 'rebuild'),
  /** The archive's version of files that exist with other contents, or belong outside of the project. */
  restored: join(OWN_FOLDER, 'restored'),
  /** The patch files of a pull request. */
  proposed: join(OWN_FOLDER, 'proposed'),
};

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { version as ownSdk } from '@pulumi/pulumi/version';
import isBefore from 'semver/functions/lt';

/** The oldest that was tested. The guards are resource hooks, which came with 3.182. */
const OLDEST_SDK = '3.200.0';

/** The version of a package that Node finds from the project's folder. */
export function versionInProject(name: string, directory: string): string | undefined {
  const manifest = orUndefined(() => require.resolve(`${name}/package.json`, { paths: [resolve(directory)] }));
  return manifest && (JSON.parse(readFileSync(manifest, 'utf8')) as { version?: string }).version;
}

/** Why the program cannot run: Pulumi starts it with the project's SDK, and not with the one of prox-ops. */
export function outdatedSdk(directory: string): string | undefined {
  const found = versionInProject('@pulumi/pulumi', directory);
  if (found === undefined || !isBefore(found, OLDEST_SDK)) return undefined;
  return (
    `Pulumi cannot run the guards of the cluster, because the project has @pulumi/pulumi ${found}, and they need ${OLDEST_SDK} or later. ` +
    `Update it in ${resolve(directory)}: npm install @pulumi/pulumi@${ownSdk}`
  );
}

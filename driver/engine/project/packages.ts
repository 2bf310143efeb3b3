import { outdatedSdk, versionInProject } from '../../../config/run/projectPackages';
import { Blocked, CommandError } from '../../run/exit';
import { withNext } from '@prox-ops/operations/runtime/words';

export function refuseOutdatedSdk(directory: string): void {
  const refusal = outdatedSdk(directory);
  if (refusal !== undefined) throw new Blocked(refusal);
}

/** What an update needs in the project's folder. The provider code in a state loads `@prox-ops/operations` from there. */
export function requirePackages(directory: string): void {
  refuseOutdatedSdk(directory);
  if (versionInProject('@prox-ops/operations', directory) === undefined)
    throw new CommandError(
      withNext(
        `The package @prox-ops/operations is not installed in ${directory}. prox-ops does not work with pnpm or Yarn.`,
        'npm install',
        ' ',
      ),
    );
}

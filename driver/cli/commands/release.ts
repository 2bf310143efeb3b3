import { withV } from '../../../config/reading/typed';
import { ExitCode } from '../../run/exit';
import { knownPins } from '../../stack/pins';
import { setRelease } from '../../stack/stackFile';
import { projectFrom, type CommonOptions } from './options';

export interface ReleaseCommandOptions extends CommonOptions {
  kubernetes?: string;
}

/**
 * `prox-ops release [v1.12.4]`: writes a release (default: the pinned one) to the inactive slot of the stack file and
 * activates that slot. Changes nothing else.
 */
export async function releaseCommand(talos: string | undefined, options: ReleaseCommandOptions): Promise<ExitCode> {
  const project = projectFrom(options);
  const release = talos === undefined ? knownPins().release : { talos: withV(talos) };
  const { kubernetes } = options;
  const slot = await setRelease(project.stackFile, {
    ...release,
    ...(kubernetes !== undefined && { kubernetes: withV(kubernetes) }),
  });
  process.stdout.write(`${project.stackFile}: slot ${slot} is now active, with Talos ${release.talos}.\n`);
  process.stdout.write('To see what changes: npx prox-ops plan. To change the nodes: npx prox-ops roll\n');
  return ExitCode.ok;
}

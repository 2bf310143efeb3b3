import { resolve } from 'node:path';
import { connect } from '@prox-ops/operations/clients/session';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import { realClock } from '@prox-ops/operations/runtime/clock';
import { stepSettings } from '@prox-ops/operations/runtime/settings';
import { clusterChecks, runVerification } from '@prox-ops/operations/verify/verify';
import { sayResult } from '../../../tools/print';
import { clusterAccess } from '../../engine/access';
import { ExitCode } from '../../run/exit';
import { openStack } from '../../engine/project';
import { compareNow } from '../../plan/drift/compareNow';
import { expectedCluster } from '../../features/verify/expected';
import { comparedChecks } from '../../features/verify/machines';
import { checksText } from '../../show/checks';
import { openWithConfig, type CommonOptions } from './options';
import { keptBackup } from '../../features/backup/lastBackup';

/** `prox-ops verify`: compares the cluster with the stack file and shows the source of each answer. Changes nothing. */
export async function verifyCommand(options: CommonOptions): Promise<ExitCode> {
  const { project, stack, config } = await openWithConfig(options, openStack);
  const access = await clusterAccess(stack, config);
  const session = await connect(access, realClock);
  const directory = resolve(project.directory, config.rollout.snapshotDirectory);
  const expected = { ...expectedCluster(config, access, directory), lastBackup: await keptBackup(project) };
  const { stackFile, ...compared } = comparedChecks(config, () => compareNow(stack, 'all'));
  const report = await runVerification({ session, access, settings: stepSettings(config), clock: realClock }, [
    ...clusterChecks(expected, new TalosCli(access.talosconfig), compared),
    stackFile,
  ]);
  sayResult(options, report, checksText(report, true));
  return report.ok ? ExitCode.ok : ExitCode.blocked;
}

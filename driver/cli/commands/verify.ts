import { resolve } from 'node:path';
import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { connect } from '@prox-ops/operations/clients/session';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import { realClock } from '@prox-ops/operations/runtime/clock';
import { stepSettings } from '@prox-ops/operations/runtime/settings';
import { verifyCluster } from '@prox-ops/operations/verify/verify';
import { sayResult } from '../../../tools/print';
import { clusterAccess } from '../../engine/access';
import { ExitCode } from '../../run/exit';
import { openStack } from '../../engine/project';
import { readState } from '../../engine/state';
import { wantedSchematics } from '../../plan/schematics';
import { expectedCluster } from '../../features/verify/expected';
import { stackFileCheck } from '../../features/verify/machines';
import { checksText } from '../../show/checks';
import { openWithConfig, type CommonOptions } from './options';
import { keptBackup } from '../../features/backup/lastBackup';

/** `prox-ops verify`: compares the cluster with the stack file and shows the source of each answer. Changes nothing. */
export async function verifyCommand(options: CommonOptions): Promise<ExitCode> {
  const { project, stack, config } = await openWithConfig(options, openStack);
  const access = await clusterAccess(stack, config);
  const session = await connect(access, realClock);
  const schematics = wantedSchematics(await readState(stack));
  const directory = resolve(project.directory, config.rollout.snapshotDirectory);
  const report = await verifyCluster(
    { session, access, settings: stepSettings(config), clock: realClock },
    { ...expectedCluster(config, access, schematics, directory), lastBackup: await keptBackup(project) },
    {
      talos: new TalosCli(access.talosconfig),
      proxmox: new ProxmoxClient(access.proxmoxEndpoint, access.proxmoxToken),
    },
    [stackFileCheck(stack)],
  );
  sayResult(options, report, checksText(report, true));
  return report.ok ? ExitCode.ok : ExitCode.blocked;
}

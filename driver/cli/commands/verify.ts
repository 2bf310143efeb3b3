import { takeClusterSnapshot } from '@prox-ops/operations/preflight/snapshot';
import { published } from '@prox-ops/operations/runtime/findings/finding';
import { stepSettings } from '@prox-ops/operations/runtime/contract/settings';
import { clusterChecks, runVerification } from '@prox-ops/operations/verify/verify';
import { snapshotFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { sayResult } from '../../../tools/print';
import { clusterAccess } from '../../engine/access/access';
import { readState } from '../../engine/state/state';
import { verifyHosts } from '../../plan/rules/hosts';
import { ExitCode } from '../../run/exit';
import { diagnoseCluster } from '../../plan/drift/compareNow';
import { expectedCluster } from '../../features/verify/expected';
import { comparedChecks } from '../../features/verify/machines';
import { checksText } from '../../show/checks';
import { openWithConfig, type CommonOptions } from './options';
import { keptBackup } from '../../features/backup/lastBackup';
import type { Stack } from '@pulumi/pulumi/automation';
import { clusterPorts } from '../../engine/access/ports';
import { type Verification, diagnosedReport, withoutApi } from '../../features/verify/diagnosed';
import { stackConfig } from '../../stack/stackFile';
import { checksJson } from '../../show/json';
import { ClusterView } from '@prox-ops/operations/cluster/view';

/** `prox-ops verify`: compares the cluster with the stack file and shows the source of each failure. Changes nothing. */
export async function verifyCommand(options: CommonOptions): Promise<ExitCode> {
  const { project, stack } = await openWithConfig(options);
  const report = await verificationOf(stack, await keptBackup(project));
  const { warnings = [], ...checked } = report;
  sayResult(options, { ...checksJson(checked), warnings: warnings.map(published) }, checksText(report, true));
  return report.ok ? ExitCode.ok : ExitCode.blocked;
}

export async function verificationOf(
  stack: Stack,
  lastBackup: Awaited<ReturnType<typeof keptBackup>>,
): Promise<Verification> {
  const config = await stackConfig(stack);
  const { deps, clock, talos } = clusterPorts(stack);
  const access = await clusterAccess(stack, config);
  const session = await deps.connect(access, clock);
  const directory = snapshotFolder(stack.workspace.workDir, config.rollout.snapshotDirectory);
  const expected = { ...expectedCluster(config, access, directory), lastBackup };
  const comparing = diagnoseCluster(stack, 'all');
  // The checks that need the comparison report why it has failed.
  const diagnosis = await comparing.catch(() => diagnoseCluster(stack));
  const { stackFile, ...compared } = comparedChecks(config, () => comparing);
  const checks = [...clusterChecks(expected, talos(access.talosconfig), compared), stackFile];
  const context = { session, access, settings: stepSettings(config), clock };
  const unchecked = withoutApi(checks, diagnosis);
  if (unchecked) return unchecked;
  const report = diagnosedReport(await runVerification(context, checks), diagnosis.causes);
  const [snapshot, state] = await Promise.all([
    takeClusterSnapshot(new ClusterView(session, access.controlPlanes), context.settings, clock.now()),
    readState(stack),
  ]);
  return { ...report, warnings: await verifyHosts({ stack, config, state, snapshot, machines: diagnosis }) };
}

import { takeClusterSnapshot } from '@prox-ops/operations/preflight/snapshot';
import { published } from '@prox-ops/operations/runtime/findings/published';
import { stepSettings } from '@prox-ops/operations/runtime/contract/settings';
import { clusterChecks, runVerification } from '@prox-ops/operations/verify/verify';
import { snapshotFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import type { ExpectedCluster } from '@prox-ops/operations/verify/expected';
import { sayResult } from '../../../tools/print';
import { verifyHosts } from '../../plan/rules/hosts';
import { ExitCode } from '../../run/exit';
import { comparedChecks } from '../../features/verify/machines';
import { checksText } from '../../show/checks';
import { openWithConfig, type CommonOptions } from './options';
import type { Check } from '@prox-ops/operations/cluster/check';
import { requireSecrets } from './secrets';
import { keyBackupCheck } from '../../features/backup/keyBackup';
import { keptBackup } from '../../features/backup/lastBackup';
import type { Stack } from '@pulumi/pulumi/automation';
import { clusterPorts } from '../../engine/access/ports';
import { type Verification, diagnosedReport, withoutApi } from '../../features/verify/diagnosed';
import { checksJson } from '../../show/json';
import { StackView } from '../../engine/view';
import { diagnoseCluster } from '../../plan/drift/compare';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { kubeconfigClient, talosClient } from '../../engine/state/stateEntries';

/** `prox-ops verify`: compares the cluster with the stack file and shows the source of each failure. Changes nothing. */
export async function verifyCommand(options: CommonOptions): Promise<ExitCode> {
  const { project, stack } = await openWithConfig(options);
  const report = await verificationOf(stack, await keptBackup(project), [
    keyBackupCheck(project, () => requireSecrets(stack)),
  ]);
  const { warnings = [], ...checked } = report;
  sayResult(options, { ...checksJson(checked), warnings: warnings.map(published) }, checksText(report, true));
  return report.ok ? ExitCode.ok : ExitCode.blocked;
}

/** @param ofProject the checks that need more than the stack. */
export async function verificationOf(
  stack: Stack,
  lastBackup: Awaited<ReturnType<typeof keptBackup>>,
  ofProject: Check[] = [],
): Promise<Verification> {
  const view = new StackView(stack);
  const [config, access, cluster] = [await view.config(), await view.access(), await view.cluster()];
  const { clock, talos } = clusterPorts(stack);
  const directory = snapshotFolder(stack.workspace.workDir, config.rollout.snapshotDirectory);
  const expected = { ...expectedCluster(config, access, directory), lastBackup };
  const comparing = diagnoseCluster(view, 'all');
  // The checks that need the comparison report why it has failed.
  const diagnosis = await comparing.catch(() => diagnoseCluster(view));
  const { stackFile, ...compared } = comparedChecks(config, () => comparing);
  const checks = [...clusterChecks(expected, talos(access.talosconfig), compared), ...ofProject, stackFile];
  const context = { view: cluster, session: cluster.session, access, settings: stepSettings(config), clock };
  const unchecked = withoutApi(checks, diagnosis);
  if (unchecked) return unchecked;
  const report = diagnosedReport(await runVerification(context, checks), diagnosis.causes);
  const [snapshot, state] = [await takeClusterSnapshot(cluster, context.settings, clock.now()), await view.state()];
  return { ...report, warnings: await verifyHosts({ stack, config, state, snapshot, machines: diagnosis }) };
}

/**
 * The cluster that the stack file describes, with the certificates from the state.
 * @param snapshotDirectory an absolute path.
 */
function expectedCluster(
  config: StackConfig,
  access: Pick<ClusterAccess, 'kubeconfig' | 'talosconfig'>,
  snapshotDirectory: string,
): ExpectedCluster {
  const { nodes, endpoint } = planCluster(config);
  const [kubernetes, talos] = [kubeconfigClient(access.kubeconfig).client, talosClient(access.talosconfig)];
  const certificates = [
    { what: "client certificate of the administrator's kubeconfig", base64: kubernetes.clientCertificate },
    { what: "client certificate of the administrator's talosconfig", base64: talos.clientCertificate },
    { what: 'Kubernetes CA', base64: kubernetes.caCertificate },
    { what: 'Talos CA', base64: talos.caCertificate },
  ];
  return {
    nodes,
    endpoint,
    snapshotDirectory,
    backupDataDisks: config.proxmox.backupDataDisks,
    // A kubeconfig may use a token instead of a client certificate.
    certificates: certificates.flatMap(({ what, base64 }) => (base64 ? { what, pem: pem(base64) } : [])),
    authorities: { kubernetes: pem(kubernetes.caCertificate), talos: pem(talos.caCertificate) },
  };
}

function pem(base64: string): string {
  return Buffer.from(base64, 'base64').toString('utf8');
}

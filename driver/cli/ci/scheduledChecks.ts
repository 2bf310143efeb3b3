import type { HealthReport } from '@prox-ops/operations/checks/runner';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../../config/plan';
import type { Drift } from '../../plan/drift/drift';
import { outdatedNodes, stackStatus } from '../../plan/stackStatus';
import { messageOf } from '../../run/exit';
import { secrets } from '../../run/secretFilter';
import { agesOf, type SecretAge } from '../../features/secrets/ages';
import { checksText } from '../../show/checks';
import { markdownBlock, markdownText } from '../../show/markdown';
import { hasOwnPins, knownPins } from '../../stack/pins';
import { stackConfig, stackFileOf } from '../../stack/stackFile';
import { compareVersions, type Versions } from '../../stack/versions';
import { healthOf } from '../commands/health';
import { agesText, requireSecrets } from '../commands/secrets';
import { installedVersions } from '../commands/versions';
import { waitingText } from '../waiting';
import type { ScheduledResult } from './issues';

/** Runs the scheduled checks. A check that cannot run counts as failed; the others still run. */
export async function runScheduledChecks(stack: Stack): Promise<ScheduledResult[]> {
  let reading: ReturnType<typeof stackStatus> | undefined;
  const drifts = async (): Promise<Drift[]> => (await (reading ??= stackStatus(stack))).drifts;
  const files = { directory: stack.workspace.workDir, stackFile: stackFileOf(stack) };
  const [health, versions, ages, waiting] = [
    await attempt(async () => {
      const report = await healthOf(stack);
      return { report, text: checksText(report) };
    }),
    await attempt(async () => ({
      versions: await versionsOf(stack),
      stale: outdatedNodes(await drifts()),
    })),
    await attempt(async () => {
      const held = await requireSecrets(stack);
      const found = agesOf(held, new Date());
      return { ages: found, text: agesText(held, found) };
    }),
    await attempt(async () => waitingText(files, await stackConfig(stack), await drifts())),
  ];
  return [
    ...findingsOf(stack.name, { health, versions, secrets: ages }),
    toFinding('waiting', `${stack.name}: a merged change is waiting`, waiting, (text) => ({
      ok: text === undefined,
      text: text === undefined ? 'No change has missed its maintenance window.' : markdownBlock(text),
    })),
  ];
}

async function attempt<T>(check: () => Promise<T>): Promise<CheckResult<T>> {
  try {
    return { found: await check() };
  } catch (error) {
    return { error: secrets.clean(messageOf(error)) };
  }
}

async function versionsOf(stack: Stack) {
  const config = await stackConfig(stack);
  const known = knownPins();
  const release = config.releases[config.releases.active] ?? known.release;
  // In an installed package, the pins are only defaults for new clusters. The stack file says what should run.
  const pins = hasOwnPins(stack.workspace.workDir) ? known : { ...known, release, extensions: {}, images: {} };
  return compareVersions(pins, config, planCluster(config).nodes, await installedVersions(stack));
}

/** The result of a check, or why it could not run. */
type CheckResult<T> = { found: T } | { error: string };

/** Turns the results of the scheduled checks into the texts of their issues. */
export function findingsOf(
  stack: string,
  results: {
    health: CheckResult<{ report: HealthReport; text: string }>;
    versions: CheckResult<{ versions: Versions; stale: Record<string, string[]> }>;
    secrets: CheckResult<{ ages: SecretAge[]; text: string }>;
  },
): ScheduledResult[] {
  return [
    toFinding('health', `${stack}: the cluster is unhealthy`, results.health, ({ report, text }) => ({
      ok: report.ok,
      text: markdownBlock(text),
    })),
    toFinding('stale-versions', `${stack}: some versions are not the wanted ones`, results.versions, (found) => ({
      ok: found.versions.differences.length === 0 && Object.keys(found.stale).length === 0,
      text: versionsText(found),
    })),
    toFinding('secrets-age', `${stack}: Talos secrets are due for renewal`, results.secrets, ({ ages, text }) => ({
      ok: !ages.some(({ due }) => due),
      text: `${markdownBlock(text)}\nThe last column shows how to renew each secret.`,
    })),
  ];
}

function toFinding<T>(
  id: string,
  title: string,
  results: CheckResult<T>,
  evaluate: (found: T) => { ok: boolean; text: string },
): ScheduledResult {
  if ('found' in results) return { id, title, ...evaluate(results.found) };
  return {
    id,
    title,
    ok: false,
    text: `The check could not run:\n\n${markdownBlock(results.error)}`,
  };
}

function versionsText({ versions, stale }: { versions: Versions; stale: Record<string, string[]> }): string {
  const nodes = Object.entries(stale).map(([name, differs]) => `${name}: ${differs.join('; ')}`);
  const lines = [...versions.differences, ...nodes].map((line) => `- ${markdownText(line)}`);
  if (lines.length === 0) return 'All versions are the wanted ones.';
  return `${lines.join('\n')}\n\nSee \`${proxOps('plan')}\` for what would change. To change it, run \`${proxOps('roll')}\`.`;
}

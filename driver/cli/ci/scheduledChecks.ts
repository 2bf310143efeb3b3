import type { HealthReport } from '@prox-ops/operations/checks/runner';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { Stack } from '@pulumi/pulumi/automation';
import { once } from 'es-toolkit/function/once';
import { planCluster } from '../../../config/plan';
import { outdatedNodes, stackStatus } from '../../plan/stackStatus';
import { messageOf } from '../../run/exit';
import { secrets } from '../../run/secretFilter';
import { agesOf, type SecretAge, agesText } from '../../features/secrets/ages';
import { checksText } from '../../show/checks';
import { markdownBlock, markdownText } from '../../show/markdown';
import { hasOwnPins, knownPins } from '../../stack/pins';
import { stackFileOf } from '../../stack/stackFile';
import { compareVersions, type Versions } from '../../stack/versions';
import { readHealth } from '../commands/health';
import { requireSecrets } from '../commands/secrets';
import { installedVersions } from '../commands/versions';
import { waitingText } from '../../features/automation/waiting';
import type { ScheduledResult } from '../../features/automation/ci/issues';
import { StackView } from '../../engine/view';

type Verdict = Pick<ScheduledResult, 'ok' | 'text'>;

export async function runScheduledChecks(stack: Stack): Promise<ScheduledResult[]> {
  const view = new StackView(stack);
  const status = once(() => stackStatus(view));
  const files = { stackName: stack.name, directory: stack.workspace.workDir, stackFile: stackFileOf(stack) };
  return [
    await resultOf('health', `${stack.name}: the cluster is unhealthy`, async () =>
      healthVerdict(await readHealth(stack)),
    ),
    await resultOf('stale-versions', `${stack.name}: some versions are not the wanted ones`, async () =>
      versionsVerdict(await versionsOf(view), outdatedNodes(await status())),
    ),
    await resultOf('secrets-age', `${stack.name}: Talos secrets are due for renewal`, async () => {
      const held = await requireSecrets(stack);
      const ages = agesOf(held, new Date());
      return secretsVerdict(ages, agesText(held, ages));
    }),
    await resultOf('waiting', `${stack.name}: a merged change is waiting`, async () => {
      const text = await waitingText(files, await view.config(), (await status()).edits);
      if (text === undefined) return { ok: true, text: 'No change has missed its maintenance window.' };
      return { ok: false, text: markdownBlock(text) };
    }),
  ];
}

/** A check that cannot run counts as failed, and the others still run. */
export async function resultOf(id: string, title: string, check: () => Promise<Verdict>): Promise<ScheduledResult> {
  try {
    return { id, title, ...(await check()) };
  } catch (error) {
    const why = markdownBlock(secrets.clean(messageOf(error)));
    return { id, title, ok: false, text: `The check could not run:\n\n${why}` };
  }
}

async function versionsOf(view: StackView): Promise<Versions> {
  const config = await view.config();
  const known = knownPins();
  const release = config.releases[config.releases.active] ?? known.release;
  // In an installed package, the pins are only defaults for new clusters. The stack file says what should run.
  const areOwn = hasOwnPins(view.stack.workspace.workDir);
  const pins = areOwn ? known : { ...known, release, extensions: {}, images: {} };
  return compareVersions(pins, config, planCluster(config).nodes, await installedVersions(view), areOwn);
}

/** An issue may be public, and stays for good. So it has no lines of logs. */
export function healthVerdict(report: HealthReport): Verdict {
  return { ok: report.ok, text: markdownBlock(checksText({ ...report, signs: [] })) };
}

export function secretsVerdict(ages: SecretAge[], table: string): Verdict {
  const text = `${markdownBlock(table)}\nThe last column shows how to renew each secret.`;
  return { ok: !ages.some(({ due }) => due), text };
}

export function versionsVerdict(versions: Versions, stale: Record<string, string[]>): Verdict {
  const nodes = Object.entries(stale).map(([name, differs]) => `${name}: ${differs.join('; ')}`);
  const lines = [...versions.differences, ...nodes].map((line) => `- ${markdownText(line)}`);
  if (lines.length === 0) return { ok: true, text: 'All versions are the wanted ones.' };
  const next = `See \`${proxOps('plan')}\` for what would change. To change it, run \`${proxOps('roll')}\`.`;
  return { ok: false, text: `${lines.join('\n')}\n\n${next}` };
}

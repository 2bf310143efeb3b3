import { runningImages } from '@prox-ops/operations/node/runningImages';
import { clusterState } from '@prox-ops/operations/node/status';
import { installedExtensions } from '@prox-ops/operations/preflight/installed';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../../config/plan';
import { sayResult } from '../../../tools/print';
import { clusterAccess } from '../../engine/access';
import { ExitCode } from '../../run/exit';
import { knownPins } from '../../stack/pins';
import { openStack } from '../../engine/project';
import { readStackFile, stackConfig } from '../../stack/stackFile';
import { compareVersions, labelOf, type Installed, type VersionRow, type Versions } from '../../stack/versions';
import { projectFrom, type CommonOptions } from './options';
import { textTable } from '../../show/table';

/** `prox-ops versions`: shows pinned, configured and running versions, and possible upgrades. Changes nothing. */
export async function versionsCommand(
  options: CommonOptions & { offline?: boolean; check?: boolean },
): Promise<ExitCode> {
  const pins = knownPins();
  const project = projectFrom(options);
  const config = await readStackFile(project.stackFile);
  const installed = options.offline === true ? undefined : await installedVersions(await openStack(project));
  const versions = compareVersions(pins, config, planCluster(config).nodes, installed);
  sayResult(options, versions, versionsText(versions));
  return options.check === true && versions.differences.length > 0 ? ExitCode.blocked : ExitCode.ok;
}

export async function installedVersions(stack: Stack): Promise<Installed> {
  const config = await stackConfig(stack);
  const access = await clusterAccess(stack, config);
  const addresses = Object.fromEntries(planCluster(config).nodes.map(({ name, address }) => [name, address]));
  const [{ nodes }, extensions, images] = await Promise.all([
    clusterState(access, config.rollout),
    installedExtensions(access, addresses),
    runningImages(access),
  ]);
  return { nodes, extensions, images };
}

function versionsText({ rows, tools, differences }: Versions): string {
  const asked = rows.some(({ installed }) => installed !== undefined);
  const cells = rows.map((row) => {
    return [labelOf(row), row.pinned, row.stack ?? '', ...(asked ? [installedText(row.installed ?? {})] : [])];
  });
  const programs = Object.entries(tools).map(([name, version]) => `${name} ${version}`);
  return [
    textTable(['', 'pinned', 'stack file', ...(asked ? ['cluster'] : [])], cells),
    `Programs: ${programs.join(', ')}.`,
    ...rows.flatMap(nextText),
    ...(differences.length === 0 ? ['All versions match versions.yaml.'] : differences),
  ].join('\n');
}

/** v1.11.3 on 14 nodes, v1.12.4 on k8s-work-1 */
function installedText(installed: Record<string, string[]>): string {
  return Object.entries(installed)
    .map(([version, where]) => {
      if (where.every((place) => place === 'cluster')) return version;
      return `${version} on ${where.length === 1 ? where.join() : `${where.length} nodes`}`;
    })
    .join(', ');
}

function nextText(row: VersionRow): string[] {
  if (!row.next) return [];
  const steps = row.next.map(({ releases, how, after }) => `${releases} (${how}${after ? `, after ${after}` : ''})`);
  return [`${labelOf(row)} can be upgraded to ${steps.join(', or to ')}.`];
}

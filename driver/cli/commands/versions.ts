import { nodeState } from '@prox-ops/operations/node/status';
import { installedExtensions } from '@prox-ops/operations/preflight/rules/versions/installed';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import semver from 'semver';
import { variantExtensions } from '../../../config/nodes/variants';
import { planCluster } from '../../../config/plan';
import type { PlannerChange } from '../../../config/planner/change';
import { drawbacksIn } from '../../../config/machines/drawbacks';
import { planChanges } from '../../../config/planner/planner';
import type { NextStep } from '../../../config/releases/upgradePath';
import type { StackConfig } from '../../../config/schema';
import { editLines } from '../../plan/drift/differenceText';
import { isOfVersion, type StackStatus, stackStatus } from '../../plan/stackStatus';
import { factoryList } from '../../plan/rules/unknownReleases';
import { warningLines } from '../../show/findings';
import { sayResult } from '../../../tools/print';
import { ExitCode } from '../../run/exit';
import { heldNodes } from '../../../config/releases/held';
import { heldLines } from '../../plan/heldNodes';
import { hasOwnPins, knownPins } from '../../stack/pins';
import { openStack } from '../../engine/project/project';
import { readStackFile } from '../../stack/stackFile';
import { compareVersions, labelOf, type InstalledVersions, type VersionRow, type Versions } from '../../stack/versions';
import { projectFrom, type CommonOptions } from './options';
import { rollAdvice } from './status';
import { readSituation, type SituationFinding } from '../situation/read';
import { textTable } from '../../show/table';
import { StackView } from '../../engine/view';

/** `prox-ops versions`: shows pinned, configured and running versions, and possible upgrades. Changes nothing. */
export async function versionsCommand(
  options: CommonOptions & { offline?: boolean; check?: boolean },
): Promise<ExitCode> {
  const pins = knownPins();
  const project = projectFrom(options);
  const config = await readStackFile(project.stackFile);
  const view = options.offline === true ? undefined : new StackView(await openStack(project));
  const [installed, status, situation, releases = []] = await Promise.all([
    view && installedVersions(view),
    view && stackStatus(view),
    view && readSituation(view, false),
    view && factoryList(config.talos.imageFactory, 'versions'),
  ]);
  const compared = compareVersions(pins, config, planCluster(config).nodes, installed, hasOwnPins(project.directory));
  const differences = [...compared.differences, ...heldLines(heldNodes(config))];
  const versions = { ...compared, differences, rows: compared.rows.map((row) => forCluster(row, config, releases)) };
  const used = Object.values(config.nodes).flatMap(({ variant }) => variantExtensions(config, variant));
  sayResult(options, versions, versionsText(versions, used, status ? nodeLines(status, situation) : []));
  return options.check === true && versions.differences.length > 0 ? ExitCode.blocked : ExitCode.ok;
}

export async function installedVersions(view: StackView): Promise<InstalledVersions> {
  const [config, cluster] = [await view.config(), await view.cluster()];
  const addresses = Object.fromEntries(planCluster(config).nodes.map(({ name, address }) => [name, address]));
  const [nodes, extensions, pods] = await Promise.all([
    cluster.nodes(),
    installedExtensions(cluster.session.talos, addresses),
    cluster.pods(),
  ]);
  const containers = pods.flatMap(({ spec }) => [...(spec?.containers ?? []), ...(spec?.initContainers ?? [])]);
  const images = [...new Set(containers.flatMap(({ image }) => image ?? []))].sort();
  return { nodes: nodes.map(nodeState), extensions, images };
}

/** The possible upgrades with the method that the planner would choose, and with the newest of the factory's `releases`. */
function forCluster(row: VersionRow, config: StackConfig, releases: string[]): VersionRow {
  const { name: kind, next: [patches] = [] } = row;
  const from = patches?.releases.replace(/x$/, '0') ?? row.pinned;
  if (kind !== 'talos' && kind !== 'kubernetes') return row;
  const drawbacksOf = drawbacksIn(config);
  const next = row.next?.map((step): NextStep => {
    const to = step.releases.replace(/x$/, '999');
    const differences = [{ kind, from, to } as const];
    const pending = planCluster(config).nodes.map(({ name, role, metal, vmId }): PlannerChange => ({
      name,
      role,
      vmId,
      vm: {},
      from,
      to,
      action: 'replace',
      differences,
      ...(metal && { metal: true }),
      againstNewVm: drawbacksOf(name),
    }));
    const replaces = planChanges(pending, config, {}).nodes.some(({ action }) => action === 'replace');
    const newest = kind === 'talos' ? semver.maxSatisfying(releases, step.releases) : null;
    return { ...step, how: replaces ? 'replaces nodes' : 'in place', ...(newest !== null && { newest }) };
  });
  return { ...row, ...(next && { next }) };
}

/** Only what the cluster uses. @param extensions of its nodes. */
function versionsText({ rows: all, tools, differences }: Versions, extensions: string[], ofNodes: string[]): string {
  const asked = all.some(({ installed }) => installed !== undefined);
  const rows = all.filter(({ group, name, installed = {} }) =>
    group === 'extension'
      ? extensions.includes(name)
      : group === 'release' || !asked || Object.keys(installed).length > 0,
  );
  const cells = rows.map((row) => {
    return [labelOf(row), row.pinned, row.stack ?? '', ...(asked ? [installedText(row.installed ?? {})] : [])];
  });
  const programs = ['pulumi', 'talosctl'].map((name) => `${name} ${tools[name]}`);
  return [
    textTable(['', 'pinned', 'stack file', ...(asked ? ['cluster'] : [])], cells),
    `Programs: ${programs.join(', ')}.`,
    ...rows.flatMap(nextText),
    ...(differences.length === 0 ? ['All versions match versions.yaml.'] : differences),
    ...ofNodes,
  ].join('\n');
}

/** The nodes that run other versions than the stack file has, and what to do. Only `status` shows what blocks `roll`. */
export function nodeLines(status: StackStatus, situation: SituationFinding | undefined): string[] {
  const edits = editLines(status.edits.filter(isOfVersion)).map((line) => `  ${line}`);
  const warnings = warningLines(status.manualChanges.filter(({ difference }) => isOfVersion(difference)));
  if (edits.length === 0) return warnings;
  const { blocked, next } = rollAdvice(status, situation);
  const advice = (blocked.length === 0 && next[0]) || `To see what comes before their update: ${proxOps('status')}`;
  return ['These nodes differ from the stack file:', ...edits, advice, ...warnings];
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
  const steps = row.next.map(({ releases, newest, how, after }) => {
    const notes = [newest && `newest: ${newest}`, how, after && `after ${after}`];
    return `${releases} (${notes.filter(Boolean).join(', ')})`;
  });
  return [`${labelOf(row)} can be upgraded to ${steps.join(', or to ')}.`];
}

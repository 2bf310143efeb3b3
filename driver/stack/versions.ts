import type { NodeState } from '@prox-ops/operations/node/status';
import type { Extensions } from '@prox-ops/operations/preflight/rules/versions/installed';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import semver from 'semver';
import type { Pins } from '../../config/shapes/pins';
import type { NodePlan } from '../../config/plan';
import type { Release, StackConfig } from '../../config/schema';
import { nextKubernetes, nextTalos, pathProblem, upgradeSteps, type NextStep } from '../../config/releases/upgradePath';

/** Versions that run in the cluster. */
export interface InstalledVersions {
  nodes: NodeState[];
  extensions: Extensions;
  /** Images of all pods. */
  images: string[];
}

export interface VersionRow {
  group: 'release' | 'extension' | 'image';
  name: string;
  /** In versions.yaml. */
  pinned: string;
  /** In the active slot of the stack file. Only for releases. */
  stack?: string;
  /** Running versions, with their nodes. Undefined if the cluster was not asked. */
  installed?: Record<string, string[]>;
  /** Possible upgrades of the running version. Only for releases. */
  next?: NextStep[];
}

export interface Versions {
  rows: VersionRow[];
  tools: Record<string, string>;
  /** Differences from versions.yaml, with the next step. */
  differences: string[];
}

/**
 * Compares pinned versions with the stack file and, if `installed` is set, with the cluster.
 * @param areOwnPins whether the owner can change the pins. The image factory chooses the version of an extension.
 */
export function compareVersions(
  pins: Pins,
  stack: Pick<StackConfig, 'releases' | 'talos'>,
  planned: Pick<NodePlan, 'name' | 'variant'>[],
  installed: InstalledVersions | undefined,
  areOwnPins = false,
): Versions {
  const release = releaseRows(pins, stack, installed);
  const rows = [...release, ...extensionRows(pins, stack, planned, installed), ...imageRows(pins, installed)];
  const inCluster = rows.flatMap((row) =>
    Object.entries(row.installed ?? {})
      .filter(([version]) => areOwnPins || row.group !== 'extension' || /^(none|unknown)/.test(version))
      .flatMap(([version, where]) => differenceOf(row, version, where)),
  );
  return {
    rows,
    tools: pins.tools,
    differences: [...stackDifferences(rows, stack.releases[stack.releases.active], pins.release), ...inCluster],
  };
}

function releaseRows(
  pins: Pins,
  { releases }: Pick<StackConfig, 'releases'>,
  installed?: InstalledVersions,
): VersionRow[] {
  const active = releases[releases.active];
  const found = {
    talos: installed && grouped(installed.nodes.map(({ name, talos }) => [talos, name])),
    kubernetes: installed && grouped(installed.nodes.map(({ name, kubelet }) => [kubelet, name])),
  };
  const from = {
    talos: oldest(found.talos) ?? active?.talos ?? pins.release.talos,
    kubernetes: oldest(found.kubernetes) ?? active?.kubernetes ?? pins.release.kubernetes,
  };
  const next = { talos: nextTalos(from), kubernetes: nextKubernetes(from) };
  return (['talos', 'kubernetes'] as const).map((name) => ({
    group: 'release',
    name,
    pinned: pins.release[name],
    ...(active && { stack: active[name] }),
    ...(found[name] && { installed: found[name] }),
    next: next[name],
  }));
}

/** An extension is expected on the nodes whose variant has it. */
function extensionRows(
  { extensions }: Pins,
  { talos }: Pick<StackConfig, 'talos'>,
  planned: Pick<NodePlan, 'name' | 'variant'>[],
  installed?: InstalledVersions,
): VersionRow[] {
  return Object.entries(extensions).map(([name, pinned]) => {
    const on = planned.filter(({ variant }) => talos.extensions[variant]?.includes(name));
    const versions = on.map(({ name: node }): [string, string] => [extensionOn(node, name, installed), node]);
    return { group: 'extension', name, pinned, ...(installed && { installed: grouped(versions) }) };
  });
}

/** Talos reports extensions without their author. */
function extensionOn(node: string, name: string, installed: InstalledVersions | undefined): string {
  const found = installed?.extensions[node];
  if (!found) return 'unknown';
  if ('trouble' in found) return `unknown (${found.trouble})`;
  return found.extensions.find((extension) => extension.name === name.split('/').at(-1))?.version ?? 'none';
}

/** A pinned image that no pod runs is not reported as a difference. */
function imageRows({ images }: Pins, installed?: InstalledVersions): VersionRow[] {
  return Object.entries(images).map(([name, image]) => {
    const wanted = reference(image);
    const running = (installed?.images ?? [])
      .map(reference)
      .filter(({ repository }) => repository === wanted.repository);
    const found = grouped(running.map(({ tag }) => [tag, 'cluster']));
    return { group: 'image', name, pinned: wanted.tag, ...(installed && { installed: found }) };
  });
}

function reference(image: string): { repository: string; tag: string } {
  const [name = ''] = image.split('@');
  const colon = name.lastIndexOf(':');
  return colon > name.lastIndexOf('/')
    ? { repository: name.slice(0, colon), tag: name.slice(colon + 1) }
    : { repository: name, tag: 'latest' };
}

function grouped(entries: [version: string, where: string][]): Record<string, string[]> {
  const groups: Record<string, string[]> = {};
  for (const [version, where] of entries) (groups[version || 'unknown'] ??= []).push(where);
  return groups;
}

function oldest(installed: Record<string, string[]> | undefined): string | undefined {
  const known = Object.keys(installed ?? {}).filter((version) => version.startsWith('v'));
  return known.sort(semver.compare)[0];
}

const LABELS: Record<string, string> = { talos: 'Talos', kubernetes: 'Kubernetes' };

export function labelOf({ name }: Pick<VersionRow, 'name'>): string {
  return LABELS[name] ?? name;
}

function stackDifferences(rows: VersionRow[], active: Release | undefined, pinned: Release): string[] {
  const differing = rows.filter((row) => row.stack !== undefined && row.stack !== row.pinned);
  if (!active || differing.length === 0) return [];
  const what = differing
    .map((row) => `${labelOf(row)} ${row.stack} instead of the pinned ${row.pinned}`)
    .join(', and ');
  const isRolledOut = rows.every(
    ({ stack, installed = {} }) =>
      stack === undefined || Object.keys(installed).every((one) => one === stack || !semver.valid(one)),
  );
  return [`The stack file asks for ${what}.${stepsText(upgradeSteps(active, pinned) ?? [], isRolledOut)}`];
}

function stepsText(steps: Release[], isRolledOut: boolean): string {
  if (steps.length === 0) return '';
  const commands = steps.map(
    ({ talos, kubernetes }) => `${proxOps(`release ${talos} --kubernetes ${kubernetes}`)} && ${proxOps('roll')}`,
  );
  const all = [...(isRolledOut ? [] : [proxOps('roll')]), ...commands];
  if (all.length === 1) return ` To upgrade: ${all.join()}`;
  const patches = steps.some(({ talos, kubernetes }) => [talos, kubernetes].some((one) => one.endsWith('x')));
  const lead = ` Upgrade one step at a time${patches ? ', with the latest patch release for each x' : ''}:`;
  return [lead, ...all.map((line) => `  ${line}`)].join('\n');
}

/** How a running version differs from the pinned one, and why an upgrade is not supported. */
function differenceOf(row: VersionRow, version: string, where: string[]): string[] {
  if (version === row.pinned || (row.group === 'extension' && version.startsWith(`${row.pinned}-`))) return [];
  if (row.group === 'image') return [`The cluster runs ${row.name} ${version}, but ${row.pinned} is pinned.`];
  const problem = row.group === 'release' && version.startsWith('v') && pathProblem(labelOf(row), version, row.pinned);
  const why = problem ? ` This upgrade is not supported: ${problem}.` : '';
  return [`${foundText(labelOf(row), version, named(where, Infinity))}, but ${row.pinned} is pinned.${why}`];
}

function foundText(label: string, version: string, nodes: string): string {
  if (version === 'none') return `${label} is not installed on ${nodes}`;
  return version.startsWith('unknown')
    ? `The version of ${label} on ${nodes} is ${version}`
    : `${label} ${version} runs on ${nodes}`;
}

import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isMap, parseDocument, type Document } from 'yaml';
import type { LabNetwork } from '../world/network.js';

export interface LabProjectOptions {
  /** Folder of the new project. It must not exist yet. */
  directory: string;
  /** The repository checkout whose program the project runs. */
  repository: string;
  network: LabNetwork;
  /** Nodes of the production inventory to keep; all by default. */
  nodes?: string[];
  /** The release to build; that of the production stack by default. */
  release?: { talos: string; kubernetes: string };
  /** Rollout settings to override, for example shorter timeouts. */
  rollout?: Record<string, unknown>;
  linstor?: Record<string, unknown>;
  /** Do not create a stack file, for a cluster that `prox-ops` has yet to adopt. */
  withoutStackFile?: boolean;
}

/** The release of Pulumi.lab.yaml and of the demo: one minor release before the one that the demo rolls out. */
export const DEMO_RELEASE = { talos: 'v1.14.8', kubernetes: 'v1.36.3' };

/** Settings of `rollout`. Nothing in the lab fails minutes after a change, unless a test makes it. */
export const SHORT_WATCH = { watchTime: 0, firstWatchTime: 1 };

export const LAB_STACK = 'lab';

/** Passphrase of lab stacks. It can be public: their secrets are useless outside the lab. */
export const LAB_PASSPHRASE = 'prox-ops-lab';

/**
 * Creates a separate Pulumi project that runs the checkout's program, so that the checkout stays unchanged. It links
 * the checkout's node_modules, because the host of dynamic providers resolves modules from the project directory.
 */
export function createLabProject(options: LabProjectOptions): void {
  const { directory, repository } = options;
  mkdirSync(directory, { recursive: false, mode: 0o700 });
  const program = parseDocument(readFileSync(join(repository, 'Pulumi.yaml'), 'utf8'));
  program.set('main', repository);
  writeFileSync(join(directory, 'Pulumi.yaml'), program.toString());
  if (options.withoutStackFile !== true)
    writeFileSync(join(directory, `Pulumi.${LAB_STACK}.yaml`), labStackFile(options));
  for (const name of ['node_modules', 'cilium.yaml', 'lab']) symlinkSync(join(repository, name), join(directory, name));
}

/** The production stack file with the lab's addresses, image factory and LINSTOR controller. */
export function labStackFile(options: Omit<LabProjectOptions, 'directory'>): string {
  const { repository, network } = options;
  const production = readFileSync(join(repository, 'Pulumi.prod.yaml'), 'utf8');
  const document = parseDocument(network.map(production));
  document.commentBefore =
    ' The production inventory on loopback, for the lab (npx prox-ops lab up). Generated from Pulumi.prod.yaml.';
  const set = (path: string[], value: unknown) => {
    document.setIn(['config', ...path], value);
  };
  set(['prox-ops:talos', 'imageFactory'], network.imageFactoryUrl);
  set(['prox-ops:linstor', 'url'], network.linstorUrl);
  set(['prox-ops:cilium', 'chart'], 'lab/charts/cilium');
  for (const [key, value] of Object.entries(options.linstor ?? {})) set(['prox-ops:linstor', key], value);
  // The lab's workloads include a pod without a controller.
  set(['prox-ops:rollout'], document.createNode({ evictUnmanagedPods: true, ...SHORT_WATCH, ...options.rollout }));
  if (options.release) set(['prox-ops:releases', 'a'], document.createNode(options.release, { flow: true }));
  if (options.nodes) keepNodes(document, options.nodes);
  return document.toString({ lineWidth: 0 });
}

function keepNodes(document: Document, names: string[]): void {
  const nodes = document.getIn(['config', 'prox-ops:nodes']);
  if (!isMap(nodes)) throw new Error('Pulumi.prod.yaml: expected a map in prox-ops:nodes');
  const known = nodes.items.map((item) => String(item.key));
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0) throw new Error(`unknown nodes ${unknown.join(', ')}; known: ${known.join(', ')}`);
  for (const name of known) if (!names.includes(name)) nodes.delete(name);
}

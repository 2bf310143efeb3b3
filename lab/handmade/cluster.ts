import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { readFile, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { stringify } from 'yaml';
import type { HandmadeNode, HandmadeSpec } from './spec.js';
import { canonicalSchematic } from '../talos/factory/schematics.js';
import { atLeast } from '../talos/factory/version.js';

/** Runs talosctl where it reaches the machines. @returns what it printed. @throws if it fails. */
export type Talosctl = (...args: string[]) => Promise<string>;

/** Seconds for a machine to answer. */
const PATIENCE = 90;

/** Writes secrets.yaml, talosconfig and NODE.yaml for each node to a new folder. */
export async function generateFiles(talosctl: Talosctl, spec: HandmadeSpec, folder: string): Promise<void> {
  mkdirSync(folder, { mode: 0o700 });
  const secrets = join(folder, 'secrets.yaml');
  await talosctl('gen', 'secrets', '-o', secrets);
  const generate = (type: string, file: string, ...more: string[]): Promise<string> =>
    talosctl(
      ...['gen', 'config', spec.clusterName, spec.endpoint, '--with-secrets', secrets, '--output-types', type],
      ...[
        '--talos-version',
        spec.talos,
        '--kubernetes-version',
        spec.kubernetes.slice(1),
        '-o',
        join(folder, file),
        ...more,
      ],
    );
  await generate('talosconfig', 'talosconfig');
  await talosctl('config', 'endpoint', spec.nodes[0].address, '--talosconfig', join(folder, 'talosconfig'));
  for (const { name, role, patches: own, metal, fromIso, extensions } of spec.nodes) {
    const patches = (metal ?? fromIso) ? [installPatch(extensions, spec.talos), ...own] : own;
    const files = patches.map((_, index) => join(folder, `${name}.${index}.patch`));
    await Promise.all(files.map((file, index) => writeFile(file, stringify(patches[index]))));
    await generate(
      role,
      `${name}.yaml`,
      ...files.flatMap((file) => [
        role === 'worker' ? '--config-patch-worker' : '--config-patch-control-plane',
        `@${file}`,
      ]),
    );
    const file = join(folder, `${name}.yaml`);
    if (spec.rewrite) await writeFile(file, spec.rewrite(await readFile(file, 'utf8')));
  }
}

/** A machine that has booted from a medium installs the same image. */
function installPatch(officialExtensions: string[], talos: string): object {
  const { id } = canonicalSchematic(stringify({ customization: { systemExtensions: { officialExtensions } } }));
  const image = `factory.talos.dev/metal-installer/${id}:${talos}`;
  if (!atLeast(talos, 1, 14)) return { machine: { install: { disk: '/dev/sda', image } } };
  return { apiVersion: 'v1alpha1', kind: 'UnattendedInstallConfig', installer: { image } };
}

/** Makes a cluster of machines in maintenance mode, with talosctl only. @returns the path of its talosconfig. */
export async function installTalos(talosctl: Talosctl, spec: HandmadeSpec, folder: string): Promise<string> {
  await generateFiles(talosctl, spec, folder);
  const on = async ({ address }: HandmadeNode, ...args: string[]): Promise<string> => {
    for (let left = PATIENCE; ; left -= 1) {
      try {
        return await talosctl(...args, '--nodes', address);
      } catch (error) {
        if (left === 0 || String(error).includes('InvalidArgument')) throw error;
        await sleep(1000);
      }
    }
  };
  for (const node of spec.nodes) await on(node, 'apply-config', '--insecure', '-f', join(folder, `${node.name}.yaml`));
  const talosconfig = join(folder, 'talosconfig');
  await on(spec.nodes[0], 'bootstrap', '--talosconfig', talosconfig);
  return talosconfig;
}

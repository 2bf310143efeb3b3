import { secretFile } from '@prox-ops/operations/clients/secretFile';
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { contractOf } from '../../config/contract';
import { patchText } from '../../config/patches/patchText';
import { planCluster, type NodePlan } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { redactSecretShapes } from '../../config/secretShapes';
import { run } from '../../tools/process';

/** What talosctl printed when it failed. It can quote a patch. */
export class TalosRefusal extends Error {}

/** A secrets.yaml of no cluster. */
export function newSecrets(): Promise<string> {
  return talosctl(['gen', 'secrets', '-o', '-'], '.');
}

/**
 * The machine configuration of a node, as the Talos provider renders it. Never print it.
 * @param secrets text of a secrets.yaml. @param patches from `patchLayers`. @throws TalosRefusal
 */
export async function renderMachine(
  config: StackConfig,
  { role, release }: NodePlan,
  secrets: string,
  patches: object[],
  { validate = false }: { validate?: boolean } = {},
): Promise<string> {
  const file = await secretFile('secrets.yaml', secrets);
  const folder = dirname(file.path);
  try {
    await Promise.all(patches.map((patch, index) => writeFile(join(folder, `${index}.yaml`), patchText(patch))));
    // --config-patch also patches the other role, where a `$patch: delete` may find nothing and fail.
    const patchFlag = role === 'worker' ? '--config-patch-worker' : '--config-patch-control-plane';
    const generation = [
      ...['gen', 'config', config.cluster.name, planCluster(config).endpoint, '--with-secrets', file.path],
      ...['--talos-version', contractOf(config, release), '--kubernetes-version', release.kubernetes.slice(1)],
      ...['--with-docs=false', '--with-examples=false', '--output-types', role, '--output', 'machine.yaml'],
      ...patches.flatMap((_, index) => [patchFlag, `@${index}.yaml`]),
    ];
    await talosctl(generation, folder);
    if (validate) await talosctl(['validate', '--mode', 'cloud', '--config', 'machine.yaml'], folder);
    return await readFile(join(folder, 'machine.yaml'), 'utf8');
  } finally {
    file.remove();
  }
}

async function talosctl(args: string[], cwd: string): Promise<string> {
  const program = process.env.PROX_OPS_TALOSCTL || 'talosctl';
  const { code, stdout, stderr } = await run(program, args, { cwd, killAfterMs: 120_000 });
  if (code === 0) return stdout;
  throw code === undefined ? new Error('talosctl did not finish') : new TalosRefusal(redactSecretShapes(stderr));
}

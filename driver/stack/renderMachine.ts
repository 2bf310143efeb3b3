import { withSecretPipe, withSecretPipes } from '@prox-ops/operations/clients/secretPipes';
import { contractOf } from '../../config/releases/contract';
import { renderablePatches, validatablePart, withNewParts } from '../../config/machines/newDocuments';
import { planCluster, type NodePlan } from '../../config/plan';
import { withoutDecrypted } from '../../config/reading/sops';
import type { StackConfig } from '../../config/schema';
import { redactSecretShapes } from '@prox-ops/operations/runtime/secretShapes';
import { runProgram } from '../../tools/process';
import { remembered } from '../run/remembered';

/** What talosctl printed when it failed. It can quote a patch. */
export class TalosRefusal extends Error {}

/** By all inputs of talosctl. The plan, its report, the change and the check of its effect need the same configuration. */
const renderings = new Map<string, Promise<string>>();

/** A secrets.yaml of no cluster. */
export function newSecrets(): Promise<string> {
  return talosctl(['gen', 'secrets', '-o', '-']);
}

/**
 * The machine configuration of a node, as the Talos provider renders it. Never print it.
 * @param secrets text of a secrets.yaml. @param patches from `patchLayers`. @throws TalosRefusal
 */
export async function renderMachine(
  config: StackConfig,
  node: NodePlan,
  secrets: string,
  patches: object[],
  { validate = false, endpoint = planCluster(config).endpoint }: { validate?: boolean; endpoint?: string } = {},
): Promise<string> {
  const { role, release, inPlace } = node;
  // --config-patch also patches the other role, where a `$patch: delete` may find nothing and fail.
  const patchFlag = role === 'worker' ? '--config-patch-worker' : '--config-patch-control-plane';
  const kubernetes = inPlace?.controlPlane ?? release.kubernetes;
  const command = [
    ...['gen', 'config', config.cluster.name, endpoint],
    ...['--talos-version', contractOf(config, release), '--kubernetes-version', kubernetes.slice(1)],
    ...['--with-docs=false', '--with-examples=false', '--output-types', role, '--output', '-'],
  ];
  const inputs = [secrets, ...renderablePatches(patches, release.talos)];
  const rendered = await remembered(renderings, JSON.stringify([command, inputs]), () =>
    withSecretPipes(inputs, ([bundle = '', ...paths]) =>
      talosctl([...command, '--with-secrets', bundle, ...paths.flatMap((path) => [patchFlag, `@${path}`])]),
    ),
  );
  const whole = withNewParts(rendered, patches, config, node);
  if (validate)
    await withSecretPipe(validatablePart(whole, release.talos), (path) =>
      talosctl(['validate', '--mode', 'cloud', '--config', path]),
    );
  return whole;
}

async function talosctl(args: string[]): Promise<string> {
  const program = process.env.PROX_OPS_TALOSCTL || 'talosctl';
  const { code, stdout, stderr } = await runProgram(program, args, { killAfterMs: 120_000 });
  if (code === 0) return stdout;
  if (code === undefined) throw new Error('talosctl did not finish');
  throw new TalosRefusal(withoutDecrypted(redactSecretShapes(stderr)));
}

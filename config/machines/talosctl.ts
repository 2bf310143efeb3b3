import { withSecretPipe, withSecretPipes } from '@prox-ops/operations/clients/secretPipes';
import { redactSecretShapes } from '@prox-ops/operations/runtime/secretShapes';
import { pinnedTool } from '../../tools/pins';
import { runProgram } from '../../tools/process';
import type { NodePlan } from '../plan';
import { patchText } from '../reading/patchText';
import { withoutDecrypted } from '../reading/sops';
import { contractOf, hasDocumentForm } from '../releases/contract';
import { minorOf } from '../releases/versions';
import type { StackConfig } from '../schema';
import { olderPatchTexts, unreadableParts, withNewParts } from './newDocuments';
import { withoutStandIns, withStandIns } from './standIns';

/** What talosctl printed when it failed. It can quote a patch. */
export class TalosRefusal extends Error {}

export interface RenderingInputs {
  /** The text of a secrets.yaml. */
  secrets: string;
  /** From `patchLayers`. */
  patches: object[];
  /** Of the Kubernetes API. */
  endpoint: string;
}

/** The machine configuration of a node, for the program and for every command. Never print it. @throws TalosRefusal */
export async function renderedConfiguration(
  config: StackConfig,
  node: NodePlan,
  { secrets, patches, endpoint }: RenderingInputs,
): Promise<string> {
  const { role, release, inPlace } = node;
  const contract = contractOf(config, release);
  // --config-patch also patches the other role, where a `$patch: delete` may find nothing and fail.
  const patchFlag = role === 'worker' ? '--config-patch-worker' : '--config-patch-control-plane';
  const kubernetes = inPlace?.controlPlane ?? release.kubernetes;
  const command = [
    ...['gen', 'config', config.cluster.name, endpoint],
    ...['--talos-version', contract, '--kubernetes-version', kubernetes.slice(1)],
    ...['--with-docs=false', '--with-examples=false', '--output-types', role, '--output', '-'],
  ];
  const texts = hasDocumentForm(contract)
    ? withStandIns(patches).patches.map(patchText)
    : olderPatchTexts(patches, release.talos);
  const { stdout } = await withSecretPipes([secrets, ...texts], ([bundle = '', ...paths]) =>
    talosctl([...command, '--with-secrets', bundle, ...paths.flatMap((path) => [patchFlag, `@${path}`])]),
  );
  const rendered = withoutStandIns(stdout, patches);
  if (hasDocumentForm(contract)) return rendered;
  const [unreadable] = unreadableParts(patches, release.talos);
  if (unreadable !== undefined)
    throw new TalosRefusal(`Talos ${release.talos} cannot read ${unreadable}, which needs a newer release`);
  return withNewParts(rendered, patches, config, node);
}

/** The mode is `cloud` because the nodes use the nocloud platform. @returns the warnings. @throws TalosRefusal */
export async function validateConfiguration(text: string): Promise<string[]> {
  const { stderr } = await withSecretPipe(text, (path) => talosctl(['validate', '--mode', 'cloud', '--config', path]));
  const warnings = withoutSecrets(stderr).split(/^WARNING: /m);
  return warnings.slice(1).map((one) => one.trim());
}

/** Whether a warning only advises a newer document, which an older contract would render as the deprecated setting again. */
export function advisesNewForm(warning: string): boolean {
  return /is deprecated; use .*documents? instead/.test(warning);
}

/** Whether talosctl knows exactly what this release does. It also accepts settings that an older one refuses. */
export function validatesFor(talos: string): boolean {
  return minorOf(talos) === minorOf(pinnedTool('talosctl'));
}

/** A secrets.yaml of no cluster. */
export async function newSecrets(): Promise<string> {
  return (await talosctl(['gen', 'secrets', '-o', '-'])).stdout;
}

function withoutSecrets(printed: string): string {
  return withoutDecrypted(redactSecretShapes(printed));
}

async function talosctl(args: string[]): Promise<Record<'stdout' | 'stderr', string>> {
  const program = process.env.PROX_OPS_TALOSCTL || 'talosctl';
  const { code, stdout, stderr } = await runProgram(program, args, { killAfterMs: 120_000 });
  if (code === 0) return { stdout, stderr };
  if (code === undefined) throw new Error('talosctl did not finish');
  throw new TalosRefusal(withoutSecrets(stderr));
}

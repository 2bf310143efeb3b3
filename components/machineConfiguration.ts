import { availableParallelism } from 'node:os';
import { isPlanOnly } from '@prox-ops/operations/runtime/contract/runContext';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { local } from '@pulumi/command';
import * as pulumi from '@pulumi/pulumi';
import * as talos from '@pulumiverse/talos';
import semver from 'semver';
import { limitAsync } from 'es-toolkit/promise/limitAsync';
import { withoutOwnValues } from '../config/machines/alikeNodes';
import { installerImage, type NodePlan } from '../config/plan';
import { withoutDecrypted } from '../config/reading/sops';
import { patchLayers } from '../config/machines/machinePatches';
import { renderedConfiguration } from '../config/machines/talosctl';
import { mergedDocuments } from '../config/reading/merged';
import { patchText } from '../config/reading/patchText';
import { CONFIGURATION_INPUTS } from './configurationInputs';
import { hasMocks } from './lifecycle/hooks';
import type { NodeTemplates, SharedArgs } from './nodeTemplates';
import { provideTalosctl, secretsFile } from './talosctl';
import type { TalosSecrets } from './talosSecrets';

export interface TalosNodeArgs extends SharedArgs {
  /** Of the Kubernetes API. */
  endpoint: string;
  node: NodePlan;
  templates: NodeTemplates;
}

interface AppliedText {
  address: pulumi.Input<string>;
  /** From `machineConfiguration`. */
  text: pulumi.Output<string>;
  secrets: TalosSecrets;
  /** Seconds for a new machine to take it. */
  timeout: number;
}

/** Create gives a new machine its configuration, and update changes it without a reboot. Delete leaves the machine as it is. */
export class MachineConfiguration extends talos.machine.ConfigurationApply {
  constructor(node: NodePlan, { address, text, secrets, timeout }: AppliedText, options: pulumi.CustomResourceOptions) {
    super(
      `${node.name}-config`,
      {
        node: address,
        clientConfiguration: secrets.clientConfiguration,
        machineConfigurationInput: text,
        applyMode: applyMode(node.release.talos),
        // Set all three: if one is missing, the provider fails after it has configured the machine.
        timeouts: { create: `${timeout}s`, update: '5m', delete: '5m' },
      },
      {
        ...options,
        deleteBeforeReplace: true,
        replaceOnChanges: ['node'],
        ignoreChanges: ignoredOfConfiguration(node),
      },
    );
  }
}

/**
 * In mode `auto`, Talos reboots for some changes, all machines at once. Mode `no_reboot` refuses these changes instead. But
 * before Talos 1.13, a new machine does not support it: its maintenance mode answers `Unimplemented`. For those releases,
 * only `bootConfiguration` prevents the reboots.
 */
function applyMode(release: string): 'no_reboot' | 'auto' {
  return semver.gte(release, '1.13.0') ? 'no_reboot' : 'auto';
}

function ignoredOfConfiguration({ kept, keeps = [] }: NodePlan): string[] {
  return kept ? CONFIGURATION_INPUTS : CONFIGURATION_INPUTS.filter((input) => keeps.includes(input));
}

/** The id of the schematic that the node should run after this update, or its own installer. */
export function nextSchematic({ node, templates }: TalosNodeArgs): pulumi.Output<string> {
  const kept = node.inPlace?.release?.schematic ?? node.installer;
  return kept === undefined ? templates.schematicId(node.variant) : pulumi.output(kept);
}

/** A node's machine configuration, rendered and validated by talosctl. Secret. All changes of the node must depend on it. */
export function machineConfiguration(args: TalosNodeArgs, parent: pulumi.Resource): pulumi.Output<string> {
  const { config, endpoint, node, secrets } = args;
  const inputs = pulumi.secret(pulumi.all([secrets.machineSecrets, nextSchematic(args)]));
  return inputs.apply(async ([machineSecrets, schematic]) => {
    // An update of only other resources may run before the secrets exist (prox-ops adopt). No node changes in it.
    const { cluster } = (machineSecrets as Partial<talos.types.output.machine.MachineSecrets> | undefined) ?? {};
    if (typeof cluster?.id !== 'string') return '';
    const patches = patchLayers(config, node, installerImage(config, schematic, node.release.talos, node));
    if (!hasMocks()) await provideTalosctl();
    try {
      const text = hasMocks()
        ? mergedDocuments([{ version: 'v1alpha1' }, ...patches])
            .map(patchText)
            .join('---\n')
        : await renderInTurn(config, node, { secrets: secretsFile(machineSecrets), patches, endpoint });
      await validateOnce(text, args, parent);
      return text;
    } catch (error) {
      // The engine is gone, because the error of another resource has ended the update.
      if (pulumi.isGrpcError(error as Error)) throw error;
      throw invalid(node.name, error);
    }
  });
}

/** For each cluster, by the machine configuration without the values of its node. */
const validated = new WeakMap<TalosSecrets, Map<string, Promise<void>>>();

/** Nodes that are alike share one validation, and its result. */
function validateOnce(text: string, { node, secrets }: TalosNodeArgs, parent: pulumi.Resource): Promise<void> {
  const known = validated.get(secrets) ?? new Map<string, Promise<void>>();
  const kind = withoutOwnValues(text, node);
  const validation = known.get(kind) ?? validate(text, parent);
  validated.set(secrets, known.set(kind, validation));
  return validation;
}

/** One talosctl for each core. One needs 60 MB of memory: a large cluster must not start all of them at once. */
const renderInTurn = limitAsync(renderedConfiguration, availableParallelism());
const runInTurn = limitAsync(local.run, availableParallelism());

/**
 * A plan validates all nodes before a rollout changes the first one. Other previews save that time. The mode is
 * `cloud` because the nodes use the nocloud platform.
 */
async function validate(text: string, parent: pulumi.Resource): Promise<void> {
  if (pulumi.runtime.isDryRun() && !isPlanOnly()) return;
  // The pipe is needed because standard input is a socket, and talosctl cannot open /dev/stdin on one.
  const command = `cat | ${shellWord(process.env.PROX_OPS_TALOSCTL || 'talosctl')} validate --mode cloud --config /dev/stdin`;
  await runInTurn({ command, stdin: text, logging: 'none' }, { parent });
}

/** Most likely, a patch is wrong: `config check` has checked the rest of the stack file. The engine prints no stack trace. */
function invalid(node: string, error: unknown): pulumi.RunError {
  const reason = (error instanceof Error ? error.message : String(error))
    .replace(/^invocation of \S+ returned an error: /, '')
    .replace(/^generating .*\n/, '')
    .replace(/^exit status \d+: running .*\n/, '')
    .replace(/\n\s*\n/g, '\n')
    .trim();
  return new pulumi.RunError(
    `Talos refuses the machine configuration of ${node}: ${withoutDecrypted(reason)}\nCorrect the ` +
      `patches in the stack file: talos.patches, or nodes.${node}.patches.`,
  );
}

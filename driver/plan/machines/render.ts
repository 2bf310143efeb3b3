import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import { ended } from '@prox-ops/operations/runtime/words';
import { imageKeyOf, ownImageOf } from '../../../config/nodes/images';
import { patchLayers } from '../../../config/machines/machinePatches';
import { asClones } from '../../../config/machines/platform';
import { installerImage, planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import type { ReadableStack } from '../../engine/state/directRead';
import { clonedNodes } from '../../engine/vms/platforms';
import { nestedSecrets, type Plaintexts, withPlaintexts } from '../../engine/access/stackSecrets';
import type { StackState } from '../../engine/state/state';
import { Blocked } from '../../run/exit';
import { remembered } from '../../run/remembered';
import { portsOr } from '../../stack/ports';
import { renderMachine, TalosRefusal } from '../../stack/renderMachine';
import { wantedSchematics } from '../../engine/state/schematics';
import { appliedConfiguration } from './compare';
import { talosIn } from '../../engine/access/clients';

const renderPorts = portsOr({ renderMachine });
export type RenderPorts = ReturnType<typeof renderPorts>;

/** The versions of a node's Kubernetes components, where they may differ from its release. */
export interface KeptKubernetes {
  kubelet?: string;
  controlPlane?: string;
}

type KeptRelease = Partial<ReleaseTarget> & KeptKubernetes;

/** A secret. @param release what the node keeps of another release than that of the stack file. @throws Blocked. */
export type NextConfiguration = (name: string, release?: KeptRelease) => Promise<string>;

/** The machine configurations that the nodes of a built cluster would get. @param known the stack's `nestedSecrets`. */
export function configurationsOf(
  stack: ReadableStack,
  config: StackConfig,
  state: StackState,
  known?: Plaintexts,
): NextConfiguration {
  let sources: Promise<[Plaintexts, string]> | undefined;
  // Planned once, because that takes longer with every node.
  let renderNode: Renderer | undefined;
  return async (name, { schematic, ...release } = {}) => {
    sources ??= Promise.all([known ?? nestedSecrets(stack), clusterSecrets(stack, config, state)]);
    const [plaintexts, secrets] = await sources;
    const node = config.nodes[name];
    const own = node && ownImageOf(config, imageKeyOf(config, node));
    const id = schematic ?? own?.installer ?? wantedSchematics(state)[node?.variant ?? ''];
    renderNode ??= rendererOf(
      asClones(withPlaintexts(config, plaintexts), clonedNodes(state, config)),
      secrets,
      renderPorts(stack),
    );
    return renderNode(name, id, release);
  };
}

const secretsByConfiguration = new Map<string, Promise<string>>();

/** The text of the secrets.yaml of a built cluster. */
export function clusterSecrets(stack: ReadableStack, config: StackConfig, state: StackState): Promise<string> {
  const controlPlanes = [...state.joinedNodes(), ...planCluster(config).nodes].filter(
    ({ role }) => role === 'controlplane',
  );
  const [applied = ''] = controlPlanes.flatMap(({ name }) => appliedConfiguration(state, name) ?? []);
  const talos = talosIn(stack, state);
  return remembered(secretsByConfiguration, applied, () => talos.secretsOf(applied));
}

/** In place of an id that the image factory has yet to compute. */
export const NEW_SCHEMATIC = 'new-schematic';

/**
 * The machine configuration that a node would get. A preview does not show it, because it is a secret.
 * @param config with its plaintexts. @param secrets text of the cluster's secrets.yaml. @throws Blocked.
 */
export function render(config: StackConfig, name: string, secrets: string, schematic?: string): Promise<string> {
  return rendererOf(config, secrets, { renderMachine })(name, schematic);
}

type Renderer = (name: string, schematic?: string, release?: KeptRelease) => Promise<string>;

function rendererOf(config: StackConfig, secrets: string, ports: RenderPorts): Renderer {
  const plan = planCluster(config);
  return async (name, schematic = NEW_SCHEMATIC, { kubelet, controlPlane, ...release } = {}) => {
    const planned = plan.nodes.find((one) => one.name === name);
    if (!planned) throw new Error(`The stack file has no node ${name}.`);
    const node = {
      ...planned,
      release: { ...planned.release, ...release },
      ...(kubelet && { kubelet }),
      ...(controlPlane && { inPlace: { controlPlane } }),
    };
    try {
      return await ports.renderMachine(
        config,
        node,
        secrets,
        patchLayers(config, node, installerImage(config, schematic, node.release.talos, node)),
        { endpoint: plan.endpoint },
      );
    } catch (error) {
      if (!(error instanceof TalosRefusal)) throw error;
      // Further lines quote the patch.
      const [reason] = error.message.replace(/^generating .*\n/, '').split('\n');
      throw new Blocked(
        `talosctl cannot render the machine configuration of ${name}: ${ended(reason ?? '')}\n` +
          'Set PROX_OPS_TALOSCTL to a talosctl of the Talos release that the node runs.',
      );
    }
  };
}

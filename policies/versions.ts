import { isOwnInstaller } from '@prox-ops/operations/node/ownInstaller';
import type { ResourceValidationArgs } from '@pulumi/policy';
import { isSupportedKubernetes } from '../config/releases/versions';
import { resourcePolicy } from './support/define';
import { isLeftAlone } from './support/facts';
import { parseMachineConfig } from './support/machineConfig';
import { imageOf, nodeNameOf, type VmProps } from './support/nodes';
import { NODE_READY, MACHINE_CONFIG, VM } from './support/types';

type Props = ResourceValidationArgs['props'];

/** Inputs of each node's resources so far, by the node's URN. The VM comes first, then its configuration, then its gate. */
const nodeInputs = new Map<string, { vm?: Props; config?: Props }>();

/**
 * Checks each resource before it is created, not the whole stack at the end. So an update stops before it creates a node
 * from parts that do not match, even if the preview did not know the schematic's id.
 */
export const nodeVersionsAgree = resourcePolicy(
  'node-versions-agree',
  'If installer, template and schematic differ, a node can come back with another release.',
  [VM, MACHINE_CONFIG, NODE_READY],
  ({ resource, unknowns, report }) => {
    const node = resource.opts.parent ?? resource.urn;
    const parts = nodeInputs.get(node) ?? {};
    const name = nodeNameOf(resource);
    const compare = (what: string, expected: string, found: string) => {
      if (expected !== found)
        report(
          `${name}: The node could come back with another release, because the ${what} is ${found} instead of ` +
            `${expected}. Check prox-ops:talos in the stack file.`,
        );
    };
    if (resource.type === VM) nodeInputs.set(node, { vm: resource.props });
    else if (resource.type === MACHINE_CONFIG) {
      nodeInputs.set(node, { ...parts, config: resource.props });
      // After an upgrade in place, nothing uses the installer of such a configuration.
      if (isLeftAlone(resource, 'machineConfigurationInput')) return;
      compareInstaller(resource.props, parts.vm, compare);
    } else {
      unknowns.attempt(() => compareRelease(resource.props, parts.vm, compare));
      compareKubelet(resource.props, parts.config, compare);
    }
  },
);

type Compare = (what: string, expected: string, found: string) => void;

/** Compares the installer image, `factory/nocloud-installer/SCHEMATIC:VERSION`, with the VM's template. */
function compareInstaller(config: Props, vm: Props | undefined, compare: Compare): void {
  const image = imageOf((vm as VmProps | undefined)?.description);
  if (!image) return;
  const installer = parseMachineConfig(config.machineConfigurationInput as string).machine?.install?.image ?? 'none';
  if (isOwnInstaller(image.schematic)) return compare('installer', image.schematic, installer);
  const [, schematic = 'none', talos = 'none'] = /([^/:]+):([^/:]+)$/.exec(installer) ?? [];
  compare('installer’s release', image.talos, talos);
  compare('installer’s schematic', image.schematic, schematic);
}

function compareRelease(gate: Props, vm: Props | undefined, compare: Compare): void {
  const image = imageOf((vm as VmProps | undefined)?.description);
  if (!image) return;
  const release = gate.release as { talos: string; schematic: string };
  compare('node’s release', image.talos, release.talos);
  compare('node’s schematic', image.schematic, release.schematic);
}

/** Every machine configuration names the kubelet's image, but not always those of other Kubernetes components. */
function compareKubelet(gate: Props, config: Props | undefined, compare: Compare): void {
  const text = config?.machineConfigurationInput as string | undefined;
  const kubelet = text === undefined ? undefined : parseMachineConfig(text).machine?.kubelet?.image;
  if (kubelet === undefined) return;
  const { kubernetes } = gate.release as { kubernetes: string };
  compare('kubelet’s version', kubernetes, /:([^/:]+)$/.exec(kubelet)?.[1] ?? 'none');
}

export const kubernetesSupported = resourcePolicy(
  'kubernetes-supported',
  'Talos does not support every Kubernetes version: others may not start.',
  [NODE_READY],
  ({ resource, report }) => {
    const { talos, kubernetes } = resource.props.release as { talos: string; kubernetes: string };
    const verdict = isSupportedKubernetes(talos, kubernetes);
    if (verdict.ok) return;
    const { expected, found } = verdict;
    report(
      `${nodeNameOf(resource)}: The node may not start, because it needs ${expected} and has ${found}. ` +
        'Change prox-ops:releases in the stack file.',
    );
  },
);

import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { TalosError, type TalosCli } from '@prox-ops/operations/clients/talos';
import { UnexpectedOutput } from '@prox-ops/operations/clients/talosOutput';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { once } from 'es-toolkit/function/once';
import semver from 'semver';
import type { NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import type { Sides } from '../drift/sides';
import { argumentsForGrub } from './kernelArguments';
import { unanswered } from '../unanswered';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import { hasPredictableNames, macsOf, PREDICTABLE_NAMES } from '@prox-ops/operations/vmOptions/nicNames';
import {
  goneNames,
  type LostName,
  lostWithImage,
  renamedNicFindings,
} from '@prox-ops/operations/preflight/rules/proxmox/renamedNics';
import type { NextNics } from '@prox-ops/operations/runtime/contract/contract';
import { nextNics } from '../../../config/machines/nextNics';

export interface NicSources {
  config: StackConfig;
  causes?: Diagnosed[] | undefined;
  talos: Pick<TalosCli, 'links' | 'specs' | 'version' | 'machineConfiguration'>;
  /** Called only if a NIC gets another name. */
  kubernetes: () => Promise<Kubernetes>;
}

/** What a rollout does to a node that may rename its NICs. */
export interface NicChange {
  /** How it gets another Talos, if it does. */
  image: 'disk' | 'installer' | undefined;
  /** Its VM gets the NICs and the machine type of the stack file. */
  devices: boolean;
}

/**
 * Blocks a change after which a NIC has another name, if a patch or a NetworkAttachmentDefinition uses its current one.
 * Call it only for a node that is Ready.
 */
export async function renamedNics(sources: NicSources, sides: Sides, change: NicChange): Promise<Finding[]> {
  if (change.image === undefined && !change.devices) return [];
  // The stack file may have the address of its next VM.
  const node = { ...sides.wanted, address: sides.recorded.node.address };
  const { options, vmTrouble } = sides.live;
  const unknown = (why: string): Finding[] => unanswered(sources, node.name, 'whether a NIC would lose its name', why);
  if (!options) return vmTrouble === undefined ? [] : unknown(vmTrouble);
  const next = nextNics(sources.config, node);
  const gone = await goneNames(sources.talos, node, next, {
    ...(change.devices && { options }),
    macs: macsOf(options),
    ...(change.image && {
      ofImage: (isPredictable: boolean) => otherScheme(sources, node, next, change, isPredictable),
    }),
  }).catch(onError([TalosError, UnexpectedOutput], ({ message }) => message));
  if (typeof gone === 'string') return unknown(gone);
  if (gone.size === 0) return [];
  return renamedNicFindings(node.name, gone, next, await sources.kubernetes(), sources.config.rollout);
}

async function otherScheme(
  { talos }: NicSources,
  { name, address }: NodePlan,
  next: NextNics,
  { image }: NicChange,
  isPredictable: boolean,
): Promise<LostName | undefined> {
  const fromImage = lostWithImage(next, isPredictable);
  if (image === 'disk' || (!fromImage && !isPredictable)) return fromImage;
  const version = once(() => talos.version(address));
  const extra = await argumentsForGrub(talos, address, await talos.machineConfiguration(address), version);
  if (!extra) return fromImage;
  // For GRUB, the installer ignores the arguments in its image. It takes those of the platform, and keeps net.ifnames=0.
  if (!isPredictable) return undefined;
  const [metadata] = await talos.specs(address, 'platformmetadatas');
  if (hasPredictableNames(extra, String(metadata?.['platform']))) return undefined;
  const setting =
    semver.minor(await version()) < 12
      ? `${PREDICTABLE_NAMES} in machine.install.extraKernelArgs`
      : 'machine.install.grubUseUKICmdline: true, and no extraKernelArgs';
  return {
    because: 'an upgrade in place gives GRUB the argument net.ifnames=0',
    toKeep: `give ${name} a patch with ${setting}, and roll that out before the release. Or use --strategy replace`,
  };
}

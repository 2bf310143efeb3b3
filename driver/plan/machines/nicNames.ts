import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { namespacedName, type KubeObject } from '@prox-ops/operations/clients/kubernetesObjects';
import { listIfAllowed } from '@prox-ops/operations/clients/listIfAllowed';
import { TalosError, type TalosCli } from '@prox-ops/operations/clients/talos';
import { UnexpectedOutput } from '@prox-ops/operations/clients/talosOutput';
import { listed, onError } from '@prox-ops/operations/runtime/errors';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { howToAccept } from '@prox-ops/operations/runtime/findings/remedy';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import type { VmOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { subjectOn } from '@prox-ops/operations/workloads/accepted';
import { once } from 'es-toolkit/function/once';
import semver from 'semver';
import { patchesOf } from '../../../config/nodes/bootConfiguration';
import { hasPredictableNames, isPredictableName, namesNic, PREDICTABLE_NAMES } from '../../../config/values/nicNames';
import type { NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import type { Sides } from '../drift/sides';
import { macsOf } from './compare';
import { argumentsForGrub } from './kernelArguments';
import { withRetry } from '@prox-ops/operations/node/unlessDown';
import { unanswered } from '../unanswered';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';

const { blocker, warning } = findingsAbout('node');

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

/** Why a name is gone, and what keeps it. */
interface LostName {
  because: string;
  toKeep: string;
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
  const gone = await goneNames(sources, node, options, change).catch(
    onError([TalosError, UnexpectedOutput], ({ message }) => message),
  );
  if (typeof gone === 'string') return unknown(gone);
  if (gone.size === 0) return [];
  const texts = await textsOf(sources, node);
  return [...gone].flatMap(([name, { because, toKeep }]): Finding[] => {
    const users = listed([...texts].filter(([, text]) => namesNic(text, name)).map(([user]) => user));
    if (users === '') return [];
    const subject = subjectOn(node.name, name);
    const isAccepted = sources.config.rollout.acceptMissing.includes(subject);
    return [
      (isAccepted ? warning : blocker)('nic-renamed', {
        node: node.name,
        object: `NIC ${name}`,
        message: `The NIC ${name} of ${node.name} will lose its name, because ${because}. That breaks ${users}.`,
        next: person(
          isAccepted
            ? 'Nothing to do: rollout.acceptMissing lets it go.'
            : `To keep the name, ${toKeep}. To let it go: ${howToAccept([subject])}`,
        ),
      }),
    ];
  });
}

async function goneNames(
  sources: NicSources,
  node: NodePlan,
  options: VmOptions,
  change: NicChange,
): Promise<Map<string, LostName>> {
  const macs = macsOf(options);
  // A VLAN, a bond and a bridge have the MAC of their NIC.
  const nics = (await withRetry(() => sources.talos.links(node.address))).filter(
    ({ name, mac }) => macs.includes(mac) && /^(eth\d+|en[opsx]\w+)$/.test(name),
  );
  const isPredictable = nics.some(({ name }) => isPredictableName(name));
  const ofImage = nics.length > 0 && change.image ? await otherScheme(sources, node, change, isPredictable) : undefined;
  return new Map(
    nics.flatMap(({ name, mac }) => {
      const lost = ofImage ?? (change.devices ? otherPlace(node, options, name, mac) : undefined);
      return lost ? [[name, lost] as const] : [];
    }),
  );
}

async function otherScheme(
  { config, talos }: NicSources,
  { name, address, variant }: NodePlan,
  { image }: NicChange,
  isPredictable: boolean,
): Promise<LostName | undefined> {
  const key = `talos.kernelArgs.${variant}`;
  const fromImage: LostName | undefined =
    hasPredictableNames(config.talos.kernelArgs[variant] ?? []) === isPredictable
      ? undefined
      : isPredictable
        ? { because: 'its next image calls NICs eth0, eth1 and so on', toKeep: `add ${PREDICTABLE_NAMES} to ${key}` }
        : { because: 'its next image names NICs after their PCI slots', toKeep: `remove net.ifnames from ${key}` };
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

function otherPlace(
  { name: node, nics, vm }: NodePlan,
  live: VmOptions,
  name: string,
  mac: string,
): LostName | undefined {
  const [macs, next] = [macsOf(live), nics.map((nic) => nic.mac.toLowerCase())];
  const slot = macs.indexOf(mac);
  // eth0, eth1 and so on leave no gap for an empty slot.
  const place = isPredictableName(name) ? slot : macs.filter(Boolean).indexOf(mac);
  const successor = next[place];
  const staysInPlace =
    successor === mac || (successor !== undefined && !next.includes(mac) && !macs.includes(successor));
  if (!staysInPlace && !next.includes(mac))
    return { because: 'the stack file does not have that NIC', toKeep: `describe it in nodes.${node}` };
  if (name.startsWith('enx')) return undefined;
  if (!staysInPlace)
    return {
      because: `it moves from net${slot} to net${next.indexOf(mac)}`,
      toKeep: `list the NICs in their current order in nodes.${node}.nicOrder`,
    };
  const [type, nextType] = [live['machine']?.[''] ?? 'pc', vm.machine ?? 'q35'];
  const [was, will] = [type, nextType].map((text) => text.replace(/,.*/, ''));
  // Today's machine types agree about the slot, as in ens18, but not about the bus, as in enp6s18.
  const isSame = was === will || (name.startsWith('ens') && (will === 'pc' || will === 'q35'));
  if (isSame || !isPredictableName(name)) return undefined;
  return { because: `the machine type changes to ${will}`, toKeep: `set nodes.${node}.vm.machine: ${type}` };
}

/** What may name a NIC, by its description. */
async function textsOf(sources: NicSources, node: NodePlan): Promise<Map<string, string>> {
  const path = '/apis/k8s.cni.cncf.io/v1/network-attachment-definitions';
  const attachments = await listIfAllowed<KubeObject<{ config?: string }>>(await sources.kubernetes(), path);
  const texts = new Map([['its patches', JSON.stringify(patchesOf(sources.config, node))]]);
  for (const one of attachments)
    texts.set(`the NetworkAttachmentDefinition ${namespacedName(one)}`, one.spec?.config ?? '');
  return texts;
}

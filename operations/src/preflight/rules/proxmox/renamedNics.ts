import type { Kubernetes } from '../../../clients/kubernetes.js';
import { type KubeObject, namespacedName } from '../../../clients/kubernetesObjects.js';
import type { TalosCli } from '../../../clients/talos.js';
import { withRetry } from '../../../node/unlessDown.js';
import type { NextNics, NodeTarget, Settings } from '../../../runtime/contract/contract.js';
import { listed } from '../../../runtime/errors.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { howToAccept } from '../../../runtime/findings/remedy.js';
import { person } from '../../../runtime/findings/ways.js';
import { isPredictableName, macsOf, namesNic, PREDICTABLE_NAMES } from '../../../vmOptions/nicNames.js';
import type { VmOptions } from '../../../vmOptions/vmOptions.js';
import { subjectOn } from '../../../workloads/accepted.js';

const { blocker, warning } = findingsAbout('node');

/** Why a name is gone, and what keeps it. */
export interface LostName {
  because: string;
  toKeep: string;
}

interface Renaming {
  /** Of its present VM. */
  macs: string[];
  /** Those of its present VM, if it gets the NICs and the machine type of the stack file. */
  options?: VmOptions;
  /** Only if it gets another Talos. */
  ofImage?: (isPredictable: boolean) => LostName | undefined | Promise<LostName | undefined>;
}

/** The present names of NICs that the node no longer has after its change. @throws TalosError, UnexpectedOutput. */
export async function goneNames(
  talos: Pick<TalosCli, 'links'>,
  node: Pick<NodeTarget, 'name' | 'address'>,
  next: NextNics,
  { macs, options, ofImage }: Renaming,
): Promise<Map<string, LostName>> {
  // A VLAN, a bond and a bridge have the MAC of their NIC.
  const nics = (await withRetry(() => talos.links(node.address))).filter(
    ({ name, mac }) => macs.includes(mac) && /^(eth\d+|en[opsx]\w+)$/.test(name),
  );
  const ofAll = nics.length > 0 ? await ofImage?.(nics.some(({ name }) => isPredictableName(name))) : undefined;
  return new Map(
    nics.flatMap(({ name, mac }) => {
      const lost = ofAll ?? (options && otherPlace(node.name, next, options, name, mac));
      return lost ? [[name, lost] as const] : [];
    }),
  );
}

/** Why the next image has other names for all NICs. @param isPredictable of the present names. */
export function lostWithImage({ variant, arePredictable }: NextNics, isPredictable: boolean): LostName | undefined {
  if (arePredictable === isPredictable) return undefined;
  const key = `talos.kernelArgs.${variant}`;
  return isPredictable
    ? { because: 'its next image calls NICs eth0, eth1 and so on', toKeep: `add ${PREDICTABLE_NAMES} to ${key}` }
    : { because: 'its next image names NICs after their PCI slots', toKeep: `remove net.ifnames from ${key}` };
}

function otherPlace(
  node: string,
  { macs: next, machineType: nextType }: NextNics,
  live: VmOptions,
  name: string,
  mac: string,
): LostName | undefined {
  const macs = macsOf(live);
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
  const type = live['machine']?.[''] ?? 'pc';
  const [was, will] = [type, nextType].map((text) => text.replace(/,.*/, ''));
  // Today's machine types agree about the slot, as in ens18, but not about the bus, as in enp6s18.
  const isSame = was === will || (name.startsWith('ens') && (will === 'pc' || will === 'q35'));
  if (isSame || !isPredictableName(name)) return undefined;
  return { because: `the machine type changes to ${will}`, toKeep: `set nodes.${node}.vm.machine: ${type}` };
}

/** Blocks the loss of each name that a patch or a NetworkAttachmentDefinition uses. */
export async function renamedNicFindings(
  node: string,
  gone: Map<string, LostName>,
  { patches }: NextNics,
  kubernetes: Kubernetes,
  { acceptMissing = [] }: Pick<Settings, 'acceptMissing'>,
): Promise<Finding[]> {
  const path = '/apis/k8s.cni.cncf.io/v1/network-attachment-definitions';
  const texts = new Map([['its patches', patches]]);
  for (const one of (await kubernetes.list<KubeObject<{ config?: string }>>(path)) ?? [])
    texts.set(`the NetworkAttachmentDefinition ${namespacedName(one)}`, one.spec?.config ?? '');
  return [...gone].flatMap(([name, { because, toKeep }]): Finding[] => {
    const users = listed([...texts].filter(([, text]) => namesNic(text, name)).map(([user]) => user));
    if (users === '') return [];
    const subject = subjectOn(node, name);
    const isAccepted = acceptMissing.includes(subject);
    return [
      (isAccepted ? warning : blocker)('nic-renamed', {
        node: node,
        object: `NIC ${name}`,
        message: `The NIC ${name} of ${node} will lose its name, because ${because}. That breaks ${users}.`,
        next: person(
          isAccepted
            ? 'Nothing to do: rollout.acceptMissing lets it go.'
            : `To keep the name, ${toKeep}. To let it go: ${howToAccept([subject])}`,
        ),
      }),
    ];
  });
}

import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { planCluster } from '../../../config/plan';
import { mapping, withValueAt, type Mapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { validate } from '../../../config/validate';
import { macsOf } from '../../plan/machines/compare';
import { isSetByProxOps } from '../../plan/machines/configuration';
import { byHardwareAddress } from '../../plan/machines/documents';
import { render } from '../../plan/machines/render';
import type { Plaintexts } from '../../engine/stackSecrets';
import { editsFor, patchesFrom, settingChanges, type SettingChange } from '../../plan/machines/settings';
import { isSecret, mapTexts } from '../../plan/machines/shown';
import { nicsOf } from './composeNetwork';
import type { LiveNode } from './liveCluster';
import type { Pair } from './pairing';
import { byOwner, nodePath } from './sharing';

/** What prox-ops may add, because it spells out what the machine does anyway. A patch deletes all other additions. */
const SPELLED_OUT =
  /\.(validSubnets|advertisedSubnets|certSANs|cni\.name|dnsDomain|nameservers|time\.servers|kernel\.modules|registerWithTaints|allowSchedulingOnControlPlanes)$|^machine\.nodeTaints\./;
/** Talos refuses these settings next to the documents. */
const INSTEAD_OF: Record<string, string> = {
  'machine.network.nameservers': 'ResolverConfig',
  'machine.time.servers': 'TimeSyncConfig',
};
/** prox-ops sets these after the patches of the cluster and of a role. */
const SET_LATE = /^machine\.(kernel\.modules|kubelet\.extraConfig\.registerWithTaints)$/;

/** How the configuration that a node would get differs from its live one. @param secrets text of the secrets.yaml. */
export async function changesOf(
  config: StackConfig,
  { node, options, documents, metal }: Pair,
  secrets: string,
): Promise<SettingChange[]> {
  const installer = planCluster(config).nodes.find(({ name }) => name === node.name)?.installer;
  const next = await render(config, node.name, secrets, installer ?? node.schematic);
  if (metal) return settingChanges(documents, documentsOf(next));
  return settingChanges(documents, byHardwareAddress(documentsOf(next), macsOf(options)));
}

/**
 * Adds the patches with which each next machine configuration is like the live one.
 * @param raw a valid stack file. @returns it with a placeholder in each `secure`, and the secrets by their placeholders.
 */
export async function withPatches(
  raw: Mapping,
  pairs: Pair[],
  secrets: string,
): Promise<{ raw: Mapping; plaintexts: Plaintexts }> {
  const config = validate(raw);
  const needed = new Map<LiveNode, SettingChange[]>();
  for (const pair of pairs) {
    const changes = (await changesOf(config, pair, secrets)).map((change) => withImpliedDhcp(change, pair));
    const toPatch = changes.filter((change) => needsPatch(change, pair));
    needed.set(pair.node, toPatch);
  }
  const plaintexts: Plaintexts = new Map();
  const encrypted = (text: string, path: string[]): unknown => {
    if (text === '' || path.at(-1) === '$patch' || !isSecret(path, text)) return text;
    const secure = `ENCRYPTED-${plaintexts.size + 1}-WHEN-WRITTEN`;
    plaintexts.set(secure, text);
    return { secure };
  };
  let patched = raw;
  for (const [owner, changes] of byOwner(needed, isOfOneNode)) {
    const at = nodePath(owner)?.concat('patches') ?? ['talos', 'patches', owner];
    patched = mapping(withValueAt(patched, at, mapTexts(patchesFrom(changes.flatMap(editsFor)), [], encrypted)));
  }
  return { raw: patched, plaintexts };
}

function needsPatch(change: SettingChange, { documents }: Pair): boolean {
  const { name, live, next } = change;
  if (isSetByProxOps(change) || editsFor(change).length === 0) return false;
  if (live !== undefined) return true;
  if (name in INSTEAD_OF && documents.some(({ kind }) => kind === INSTEAD_OF[name])) return true;
  return next !== false && !SPELLED_OUT.test(name);
}

/** A NIC without any configuration uses DHCP, and prox-ops configures every NIC. */
function withImpliedDhcp(change: SettingChange, pair: Pair): SettingChange {
  const uses = nicsOf(pair).some(({ mac, dhcp }) => dhcp && change.name.endsWith(`${mac.toLowerCase()}.dhcp`));
  return uses && change.next === false ? { ...change, live: true } : change;
}

function isOfOneNode({ name, nic, live, next }: SettingChange, node: LiveNode): boolean {
  if (nic || /^(Link|VLAN|Bond|Bridge|Wireguard|DHCP)/.test(name)) return true;
  if (SET_LATE.test(name) && next !== undefined) return true;
  return live === node.address || live === node.name;
}

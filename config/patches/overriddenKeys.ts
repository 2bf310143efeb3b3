import { tracedLayers } from '../machines/machinePatches';
import { withNodeValues } from '../machines/variables';
import { planCluster, type NodePlan } from '../plan';
import { grouped, Problem } from '../problem';
import { patchPaths } from '../reading/expand';
import { mergedDocuments } from '../reading/merged';
import { patchJson } from '../reading/patchText';
import { isDeletion, listOf, valueAt } from '../reading/values';
import type { StackConfig } from '../schema';
import { DEFAULT_TIME_SERVERS } from '../shapes/cluster';

/** A key of the stack file, the Talos setting that it becomes, and its value there. */
type KeyedSetting = [key: string, setting: string[], value: unknown];

/** Keys of the stack file that have no effect, because a patch has the same setting. overwritten.ts finds the reverse. */
export function overriddenKeys(config: StackConfig): Problem[] {
  const paths = patchPaths(config);
  const all = planCluster(config).nodes.flatMap((node) => {
    const layers = tracedLayers(config, node, '');
    const [main] = mergedDocuments(layers.map(({ patch }) => patch));
    return keyedSettings(config, node).map(([key, setting, written]) => {
      const { value } = withNodeValues(config.cluster, node, { value: written });
      const last = layers.findLast((layer) => paths.has(layer.written) && touches(layer.patch, setting));
      const at = hasEffect(value, valueAt(main, setting)) ? undefined : last && paths.get(last.written);
      return { key, setting, at, node: node.name };
    });
  });
  // An exception for some nodes is what their patches are for. But a setting of the cluster must be the same everywhere.
  const working = new Set(all.filter(({ at, setting }) => !at && setting[0] !== 'cluster').map(({ key }) => key));
  return grouped(
    all.flatMap(({ key, setting, at, node }) => {
      if (!at || working.has(key)) return [];
      const name = setting.join('.');
      const text = (nodes: string): string =>
        `The key ${key} has no effect on ${nodes}, because this patch overrides ${name}.`;
      const remedy = 'Give the key the value that you want, and remove the setting from the patch.';
      return new Problem(at, `no ${name} in a patch`, `one that overrides ${key}`, text, { remedy, nodes: [node] });
    }),
  );
}

function keyedSettings({ cluster, talos }: StackConfig, { role, labels, taints }: NodePlan): KeyedSetting[] {
  const entries = (key: string, path: string, values: object, ...below: string[]): KeyedSetting[] =>
    Object.entries(values).map(([name, value]) => [`${key}.${name}`, [...path.split('.'), name, ...below], value]);
  const ofControlPlanes: KeyedSetting[] = [
    [
      'cluster.allowSchedulingOnControlPlanes',
      ['cluster', 'allowSchedulingOnControlPlanes'],
      cluster.allowSchedulingOnControlPlanes,
    ],
    ['cluster.podSubnets', ['cluster', 'network', 'podSubnets'], cluster.podSubnets],
    ['cluster.serviceSubnets', ['cluster', 'network', 'serviceSubnets'], cluster.serviceSubnets],
    // With `none`, a patch may bring any network.
    [
      'cluster.cni',
      ['cluster', 'network', 'cni', 'name'],
      { flannel: 'flannel', cilium: 'none', none: undefined }[cluster.cni],
    ],
    ...entries('taints', 'machine.nodeTaints', taints),
  ];
  // The owner has not chosen a default, and nothing else depends on these two.
  const unless = (byDefault: string[], list: string[]): string[] | undefined =>
    byDefault.join() === list.join() ? undefined : list;
  const all: KeyedSetting[] = [
    ['cluster.nameservers', ['machine', 'network', 'nameservers'], unless([cluster.gateway], cluster.nameservers)],
    ['cluster.timeServers', ['machine', 'time', 'servers'], unless(DEFAULT_TIME_SERVERS, cluster.timeServers)],
    ...entries('talos.kubelet.extraArgs', 'machine.kubelet.extraArgs', talos.kubelet.extraArgs),
    ...entries('talos.registryMirrors', 'machine.registries.mirrors', talos.registryMirrors, 'endpoints'),
    ...entries('labels', 'machine.nodeLabels', labels),
    ...(role === 'controlplane' ? ofControlPlanes : []),
  ];
  return all.filter(([, , value]) => value !== undefined);
}

/** A patch that only adds to a list leaves the entries of the key. */
function touches(patch: object, setting: string[]): boolean {
  const value = valueAt(patch, setting);
  const isAppended = Array.isArray(value) && setting[0] === 'machine' && !setting.includes('extraArgs');
  return (
    (value !== undefined && !isAppended) ||
    setting.some((_, last) => isDeletion(valueAt(patch, setting.slice(0, last + 1))))
  );
}

/** Talos takes a missing switch for false, and a number for its text. */
function hasEffect(value: unknown, merged: unknown = false): boolean {
  if (Array.isArray(value)) return value.every((entry) => listOf(merged).includes(entry));
  return [patchJson(value), value].includes(patchJson(merged));
}

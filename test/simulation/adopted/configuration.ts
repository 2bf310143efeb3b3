import type { NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { product } from '../product';
import { merge } from '../world/apiServer';
import { VIP } from './shapes';

const { tracedLayers } = product('build/config/machines/machinePatches');

type Document = Record<string, unknown>;

const rendered = new WeakMap<StackConfig, Map<string, string>>();

/**
 * In place of talosctl for an adopted cluster: all patches of the product, so that whatever it adds to a configuration shows.
 * The installer is left out, because the handmade machines of the simulation have none.
 */
export function renderedWithPatches(config: StackConfig, node: NodePlan): string {
  const known = rendered.get(config) ?? new Map<string, string>();
  rendered.set(config, known);
  const key = JSON.stringify(node);
  const text =
    known.get(key) ??
    generated(config.cluster.name, node, [
      ...tracedLayers(config, node, '').map(({ patch }) => patch),
      { machine: { install: null } },
    ]);
  known.set(key, text);
  return text;
}

/** As `talosctl gen config`, in the form of `configurationOf`. Unlike in Talos, a list replaces an earlier one. */
export function generated(clusterName: string, { role, release, inPlace }: NodePlan, patches: object[]): string {
  const version = inPlace?.controlPlane ?? release.kubernetes;
  const subnets = { podSubnets: ['10.244.0.0/16'], serviceSubnets: ['10.96.0.0/12'] };
  const defaults = {
    machine: {
      type: role,
      kubelet: { image: `ghcr.io/siderolabs/kubelet:${release.kubernetes}` },
      features: { kubePrism: { enabled: true, port: 7445 } },
      nodeLabels: {},
    },
    cluster: { clusterName, controlPlane: { endpoint: `https://${VIP}:6443` }, network: subnets },
  };
  const ofRole = {
    apiServer: { image: `registry.k8s.io/kube-apiserver:${version}` },
    network: { cni: { name: 'flannel' } },
  };
  const all = [defaults, ...(role === 'worker' ? [] : [{ cluster: ofRole }]), ...patches] as Document[];
  const ofKind = (kind: unknown): Document => all.filter((one) => one['kind'] === kind).reduce(merge, {}) as Document;
  const { machine, cluster } = ofKind(undefined);
  const others = [...new Set(all.flatMap(({ kind }) => kind ?? []))].map((kind) => `---\n${textOf(ofKind(kind))}\n`);
  return `machine: ${textOf(machine)}\ncluster: ${textOf(cluster)}\n${others.join('')}`;
}

/** The order of the patches must not show in it. */
function textOf(value: unknown): string {
  return JSON.stringify(value, (_key, inner: unknown) =>
    typeof inner !== 'object' || inner === null || Array.isArray(inner)
      ? inner
      : Object.fromEntries(Object.entries(inner).sort(([left], [right]) => left.localeCompare(right))),
  );
}

import { named } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { rolloutFeatures } from '../addOns/installed';
import { driverHosts, HOSTS_FOR_HANDOVER } from '../machines/driverHosts';
import { appendedLists } from '../patches/appended';
import { missingDns, unchosenKubeProxy, loadBalancerLabel } from '../patches/services';
import { documentsForControlPlanes } from '../patches/ineffective';
import { selectorsWithoutMatch } from '../patches/diskSelectors';
import { overriddenMtus, repeatedInterfaces } from '../patches/interfaces';
import { overriddenKeys } from '../patches/overriddenKeys';
import { overwrittenSettings } from '../patches/overwritten';
import { missingKernelArguments } from '../patches/kernelArguments';
import { grouped, Problem } from '../problem';
import { volumesWithoutDisk } from '../rules/dataDisks';
import { nodeEntries } from '../rules/rule';
import type { StackConfig } from '../schema';
import { duplicates, hasGpuDrivers, hasNvidia } from '../nodes/conditions';
import { variantExtensions, getsNvidiaSetup } from '../nodes/variants';
import { noDiskFor, noNewVm } from '../nodes/images';
import { onlyVms } from '../nodes/metal';
import { controlPlanesPerHost } from '../values/capacity';
import { plannedDataDisks } from '../nodes/placement';

/** Warnings about a valid configuration. */
export function configWarnings(config: StackConfig): Problem[] {
  return grouped([
    ...controlPlaneSpread(onlyVms(config)),
    ...dataDisksOnOneHost(config),
    ...mixedGpus(config),
    ...overwrittenSettings(config),
    ...overriddenKeys(config),
    ...appendedLists(config),
    ...overriddenMtus(config),
    ...repeatedInterfaces(config),
    ...missingKernelArguments(config),
    ...installersWithoutDigest(config),
    ...nodesWithoutDiskImage(config),
    ...loadBalancerLabel(config),
    ...missingDns(config),
    ...unchosenKubeProxy(config),
    ...tooFewDriverHosts(config),
    ...documentsForControlPlanes(config),
    ...volumeAdvice(onlyVms(config)),
  ]);
}

/** A missing data disk is also why the selector finds nothing. */
function volumeAdvice(config: StackConfig): Problem[] {
  const missing = [...volumesWithoutDisk(config)];
  const isNamed = ({ path }: Problem): boolean => missing.some((one) => one.path === path);
  return [...missing, ...selectorsWithoutMatch(config).filter((problem) => !isNamed(problem))];
}

/** Not an error: a cluster that has lost a worker must still be able to remove it. */
function tooFewDriverHosts(config: StackConfig): Problem[] {
  const { names } = driverHosts(config);
  if (names.length >= HOSTS_FOR_HANDOVER) return [];
  const expected = 'two workers without a taint, or three control planes with cluster.allowSchedulingOnControlPlanes';
  const found =
    names.length === 0
      ? 'no node for its pods: they stay Pending'
      : `only ${names.join()}: a run cannot change that node, and the next pod stays Pending. Run npx prox-ops roll outside the cluster`;
  const sentence =
    names.length === 0
      ? `A rollout cannot run inside the cluster, because no node takes its pod. It needs ${expected}.`
      : `A rollout inside the cluster cannot change ${names.join()}, because no other node takes its pod. ` +
        `It needs ${expected}. Until then, run this outside the cluster: ${proxOps('roll')}`;
  return rolloutFeatures(config.automation).map((name) => new Problem(['automation', name], expected, found, sentence));
}

/** Control planes on one host fail together: with more than their share on it, etcd can lose its majority. */
function* controlPlaneSpread(config: StackConfig): Generator<Problem> {
  const controlPlanes = nodeEntries(config).filter(([, { role }]) => role === 'controlplane');
  const share = controlPlanesPerHost(controlPlanes.length, config.proxmox.hosts.length);
  for (const [index, [name, { host }]] of controlPlanes.entries()) {
    const before = controlPlanes.slice(0, index).filter(([, other]) => other.host === host);
    const others = before.map(([other]) => other).join(', ');
    if (before.length >= share)
      yield new Problem(
        ['nodes', name, 'host'],
        'a host with fewer control planes',
        `${host}, which has ${others}`,
        `${name} and ${others} would fail together, because they share the host ${host}. The policy ` +
          `control-planes-on-different-hosts refuses that, unless a host was lost. Move ${name} to a host with fewer control planes.`,
      );
  }
}

/** The name of a mapping does not show the maker of its card. */
function* mixedGpus(config: StackConfig): Generator<Problem> {
  const nodes = nodeEntries(config).filter(([, node]) => getsNvidiaSetup(config, node));
  for (const [variant, sharing] of duplicates(nodes, ([, node]) => node.variant)) {
    const names = sharing.map(([name]) => name);
    if (hasGpuDrivers(variantExtensions(config, variant).filter((name) => !hasNvidia([name]))))
      yield new Problem(
        ['talos', 'extensions', variant],
        'a separate variant for each maker of GPUs',
        `drivers of several, so ${names.join(', ')} all load NVIDIA's modules`,
        `Every node of the variant ${variant} (${named(names)}) loads NVIDIA's modules, even if its GPU is of ` +
          'another maker. Use a separate variant for each maker.',
      );
  }
}

/** Such a node can be upgraded in place, so a cluster that exists may have it. */
export function nodesWithoutDiskImage(config: StackConfig): Problem[] {
  const problems = Object.keys(config.nodes).flatMap((name) => {
    const noDisk = noDiskFor(config, name);
    return noDisk
      ? new Problem(['nodes', name], 'a disk image', noDisk.because, (nodes) => noNewVm(nodes, noDisk))
      : [];
  });
  return grouped(problems);
}

/** A node does not pull a tag again that it has already. */
function* installersWithoutDigest({ releases }: StackConfig): Generator<Problem> {
  const { active } = releases;
  for (const [variant, { installer }] of Object.entries(releases[active]?.images ?? {})) {
    if (installer.includes('@')) continue;
    const text = `A new build with the tag of ${installer} changes no node, and a rollback may not find the old one. Add its digest: @sha256:...`;
    yield new Problem(['releases', active, 'images', variant, 'installer'], 'a digest', installer, text);
  }
}

/** A stack file does not say which storages are shared. `verify` asks Proxmox. */
function dataDisksOnOneHost(config: StackConfig): Problem[] {
  const nodes = Object.entries(config.nodes).filter(
    ([, node]) => node.metal ?? plannedDataDisks(config, node).length > 0,
  );
  const [host, ...others] = new Set(nodes.map(([, node]) => node.host));
  if (!host || others.length > 0 || nodes.length < 2 || config.proxmox.hosts.length < 2) return [];
  const names = nodes.map(([name]) => name);
  const sentence =
    `Every copy of a replicated volume would be lost with ${host}, because all nodes with a data disk (${named(names)}) ` +
    'are on that host. Move one of them to another host, unless their disks are on a shared storage.';
  return [new Problem(['nodes', names.at(-1)!, 'host'], 'data disks on two hosts', `all on ${host}`, sentence)];
}

import semver from 'semver';
import { listOf, valueAt } from '../reading/values';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

/** The core, and kube-proxy's default scheduler. */
const MODULES = ['ip_vs', 'ip_vs_rr'];

/** Talos has moved IPVS into modules after 1.14.0-rc.1. The first release without it is not known, so this only warns. */
export function ipvsWithoutModules({ node: { release }, setting, placeOf }: PatchedMachine): Problem[] {
  const mode = setting('cluster.proxy.extraArgs.proxy-mode') ?? setting('cluster.proxy.mode');
  if (mode !== 'ipvs' || setting('cluster.proxy.disabled') === true || semver.lt(release.talos, '1.14.0')) return [];
  if (listOf(setting('machine.kernel.modules')).some((module) => valueAt(module, ['name']) === 'ip_vs')) return [];
  const message = (nodes: string): string =>
    `Services may not work on ${nodes} with Talos ${release.talos}, because kube-proxy uses IPVS, which newer releases of Talos do not load.`;
  const remedy = `Use the mode nftables, or add ${MODULES.join(' and ')} to machine.kernel.modules of all nodes.`;
  return [new Problem(placeOf('ipvs'), 'the module ip_vs', 'none', message, { remedy })];
}

import { join } from 'node:path';
import { command } from '../command.js';
import { layOut } from '../layout.js';
import type { RealRelease } from '../site.js';
import { ensurePart, type Part, type Report } from './cache.js';
import { goModule, goPrograms, talosPart } from './go-programs.js';
import { condaPrograms, debianFiles } from './packages.js';

/** Folders in the cache. */
export interface Parts {
  /** A small file system with a shell, the C library and the packet filter's tools. */
  base: string;
  /** runc with its libseccomp, and `CNI_PLUGINS`. */
  runc: string;
  releases: readonly RealRelease[];
  /** containerd, its shim, and etcd, by the minor release of etcd. */
  services: Record<string, string>;
  /** coredns and labtool. */
  pods: string;
  flannel: string;
  agnhost: string;
  /** By version. */
  talos: Record<string, string>;
  kubernetes: Record<string, string>;
}

export const CNI_PLUGINS = ['bridge', 'host-local', 'loopback', 'portmap'];
export const KUBERNETES_PODS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy'];

const SERVICES = {
  containerd: 'github.com/containerd/containerd/v2/cmd/containerd',
  'containerd-shim-runc-v2': 'github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2',
  etcd: 'go.etcd.io/etcd/server/v3',
};
const SERVICES_MODULE: Record<string, string> = { '3.6': 'talos-1.13', '3.7': 'pods' };
const RUNC = ['runc==1.4.1', 'libseccomp==2.6.0', 'cni-plugins==1.3.0'];
const FLANNEL = { flanneld: 'github.com/flannel-io/flannel' };
const PODS = { coredns: './coredns', labtool: './labtool' };

/** Builds or downloads what the cache lacks. The downloads come first, because they fail sooner. */
export async function ensureParts(releases: readonly RealRelease[], report: Report): Promise<Parts> {
  const ensure = async (part: Part | Promise<Part>): Promise<string> => ensurePart(await part, report);
  const each = async (
    name: keyof RealRelease,
    part: (version: string) => Part | Promise<Part>,
  ): Promise<Record<string, string>> => {
    const folders: Record<string, string> = {};
    for (const release of releases) folders[release[name]] = await ensure(part(release[name]));
    return folders;
  };
  const plugins = CNI_PLUGINS.map((name) => `lib/cni/${name}`);
  return {
    releases,
    base: await ensure(basePart()),
    runc: await ensure(condaPrograms('runc', RUNC, ['bin/runc', 'lib/libseccomp.so.2', ...plugins])),
    kubernetes: await each('kubernetes', kubernetesPart),
    talos: await each('talos', talosPart),
    services: await each('etcd', (etcd) => goPrograms('containerd-etcd', goModule(SERVICES_MODULE[etcd]!), SERVICES)),
    pods: await ensure(goPrograms('coredns-labtool', goModule('pods'), PODS)),
    flannel: await ensure(goPrograms('flannel', goModule('pods'), FLANNEL, { cgo: true })),
    agnhost: await ensure(goPrograms('agnhost', goModule('agnhost'), { agnhost: '.' })),
  };
}

function kubernetesPart(version: string): Part {
  const packages = ['server', 'node'].map((name) => `kubernetes-${name}==${version.slice(1)}`);
  const programs = ['kubelet', ...KUBERNETES_PODS].map((name) => `bin/${name}`);
  return condaPrograms(`kubernetes-${version}`, packages, programs);
}

/** Adds the links that an installation of the packages would create. */
function basePart(): Part {
  const files = debianFiles('base', ['busybox-static', 'iptables', 'nftables', 'netbase']);
  const filters = ['iptables', 'ip6tables'].flatMap((name) => [name, `${name}-save`, `${name}-restore`]);
  const linksTo = (target: string, names: string[]): Record<string, string> =>
    Object.fromEntries(names.filter((name) => name !== target).map((name) => [`usr/bin/${name}`, target]));
  return {
    ...files,
    async make(output: string, scratch: string): Promise<void> {
      await files.make(output, scratch);
      const applets = (await command(join(output, 'usr/bin/busybox'), ['--list'])).trim().split('\n');
      const links = { ...linksTo('busybox', applets), ...linksTo('xtables-nft-multi', filters), 'var/run': '/run' };
      layOut(output, { folders: ['run', 'tmp'], links });
    },
  };
}

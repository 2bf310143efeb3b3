import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { command } from './command.js';
import { type Layout, layOut, script } from './layout.js';
import { TALOS_FILES } from './parts/go-programs.js';
import { CNI_PLUGINS, type Parts } from './parts/index.js';
import { giveToNodes, MEMORY } from './sandbox.js';

const FOLDERS = [
  ...['dev', 'mnt', 'proc', 'sys', 'system', 'var', 'opt/containerd/bin', 'opt/containerd/lib'],
  ...['etc/cni/net.d', 'etc/cri/conf.d/hosts', 'etc/kubernetes/manifests'],
  ...['usr/lib/modules', 'usr/libexec/kubernetes', 'usr/local/lib/kubelet/credentialproviders', 'usr/share/spdx'],
];

/** Talos mounts the files that it generates over these, because its root file system is read-only. */
const GENERATED = [
  ...['extensions.yaml', 'hostname', 'hosts', 'machine-id', 'ssl/certs/ca-certificates.crt'],
  ...['cri.toml', '01-registries.part', '20-customization.part', 'base-spec.json'].map((name) => `cri/conf.d/${name}`),
  ...['iscsi/initiatorname.iscsi', 'nvme/hostid', 'nvme/hostnqn', 'selinux/targeted/contexts/files/file_contexts'],
];

/** What the root file system of a release has both in a container and in a VM. */
export function talosLayout(parts: Parts, version: string): Layout {
  const talos = parts.talos[version]!;
  const services = parts.services[parts.releases.find((release) => release.talos === version)!.etcd]!;
  return {
    folders: FOLDERS,
    texts: {
      ...Object.fromEntries(GENERATED.map((name) => [`etc/${name}`, ''])),
      ...Object.fromEntries(
        Object.entries(TALOS_FILES).map(([file, to]) => [to, readFileSync(join(talos, file), 'utf8')]),
      ),
      'etc/os-release': `NAME="Talos"\nID=talos\nVERSION_ID=${version}\nPRETTY_NAME="Talos (${version})"\n`,
      // Talos' own resolver, as on a VM. In a container, Talos keeps this file, whatever name servers it is given.
      'etc/resolv.conf': 'nameserver 127.0.0.53\n',
    },
    programs: {
      'usr/bin/init': join(talos, 'machined'),
      'usr/bin/containerd': join(services, 'containerd'),
      'usr/bin/containerd-shim-runc-v2': join(services, 'containerd-shim-runc-v2'),
      'usr/lib/libseccomp.so.2': join(parts.runc, 'libseccomp.so.2'),
    },
    links: { 'etc/ssl/certs/ca-certificates': 'ca-certificates.crt', 'etc/pki': 'ssl', 'etc/ca-certificates': 'ssl' },
  };
}

/** Creates the root file system that all machines of a Talos release share. @returns its folder. */
export async function createRootfs(parts: Parts, version: string): Promise<string> {
  const root = join(MEMORY, `talos-${version}`);
  await command('cp', ['-a', parts.base, root]);
  // Talos creates its own.
  await command('rm', ['-r', join(root, 'var')]);
  layOut(root, talosLayout(parts, version));
  layOut(root, {
    texts: { 'usr/etc/in-container': 'true' },
    programs: {
      'usr/bin/runc': join(parts.pods, 'labtool'),
      'usr/libexec/runc': join(parts.runc, 'runc'),
      'opt/cni/bin/flannel': script('flannel'),
      ...Object.fromEntries(CNI_PLUGINS.map((name) => [`opt/cni/bin/${name}`, join(parts.runc, name)])),
    },
  });
  await giveToNodes(root);
  return root;
}

import { join } from 'node:path';
import { root } from './locations';
import { pinnedTool } from './pins';
import type { ToolSpec } from './spec';
import { sameMinor } from './version';

/** Programs that every lab needs. */
export const TOOL_NAMES = [
  'pulumi',
  'talosctl',
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubectl',
  'kwok',
] as const;

/** Programs that only some tests and checks need. */
export const EXTRA_TOOL_NAMES = ['versitygw', 'actionlint'] as const;

export type ToolName = (typeof TOOL_NAMES)[number];
export type AnyToolName = ToolName | (typeof EXTRA_TOOL_NAMES)[number];

const PULUMI = pinnedTool('pulumi');
const TALOS = pinnedTool('talosctl');
const ETCD = pinnedTool('etcd');
const KUBERNETES = pinnedTool('kubernetes');
const KWOK = pinnedTool('kwok');
const VERSITYGW = pinnedTool('versitygw');
const ACTIONLINT = pinnedTool('actionlint');

/** Operating system and architecture of this machine with Go's names, for example linux and amd64. */
const OS = process.platform;
const ARCH = process.arch === 'x64' ? 'amd64' : process.arch;

/** All tools for this machine, slowest builds first. */
export function catalog(): Record<AnyToolName, ToolSpec> {
  return {
    pulumi: pulumi(),
    talosctl: talosctl(),
    etcd: etcd(),
    'kube-apiserver': kubernetes('kube-apiserver'),
    'kube-controller-manager': kubernetes('kube-controller-manager'),
    'kube-scheduler': kubernetes('kube-scheduler'),
    kubectl: kubernetes('kubectl'),
    kwok: {
      name: 'kwok',
      version: KWOK,
      accepts: sameMinor(KWOK),
      probe: { args: ['--version'], pattern: /kwok version (v?\d\S*)/ },
      // No download: kwok releases have no checksums.
      recipe: { moduleDir: goModule('kwok'), minutes: 3, packagePath: 'sigs.k8s.io/kwok/cmd/kwok', ldflags: '' },
    },
    // The Versity S3 gateway, an S3 server that stores objects in a folder.
    versitygw: {
      name: 'versitygw',
      version: VERSITYGW,
      accepts: sameMinor(VERSITYGW),
      probe: { args: ['--version'], pattern: /^Version\s*:\s*(v\S+)/m },
      // No download: releases are one archive per distribution, without a common checksum file.
      recipe: {
        moduleDir: goModule('versitygw'),
        packagePath: 'github.com/versity/versitygw/cmd/versitygw',
        ldflags: `-X main.Version=${VERSITYGW}`,
      },
    },
    actionlint: {
      name: 'actionlint',
      version: ACTIONLINT,
      accepts: sameMinor(ACTIONLINT),
      probe: { args: ['-version'], pattern: /^v?(\d\S*)/m },
      recipe: {
        moduleDir: goModule('actionlint'),
        packagePath: 'github.com/rhysd/actionlint/cmd/actionlint',
        ldflags: `-X github.com/rhysd/actionlint.version=${ACTIONLINT.slice(1)}`,
      },
    },
  };
}

function goModule(name: string): string {
  return join(root(), 'tools', name);
}

function pulumi(): ToolSpec {
  const releases = 'https://get.pulumi.com/releases/sdk';
  return {
    name: 'pulumi',
    version: PULUMI,
    // A newer engine supports an older SDK, but not the reverse.
    accepts: { from: PULUMI, below: '4.0.0' },
    probe: { args: ['version'], pattern: /^(v\S+)/m },
    recipe: {
      moduleDir: goModule('pulumi'),
      minutes: 12,
      packagePath: 'github.com/pulumi/pulumi/pkg/v3/cmd/pulumi',
      ldflags: `-X github.com/pulumi/pulumi/sdk/v3/go/common/version.Version=${PULUMI}`,
    },
    download: {
      url: `${releases}/pulumi-${PULUMI}-${OS}-${process.arch}.tar.gz`,
      checksumUrl: `${releases}/pulumi-${PULUMI.slice(1)}-checksums.txt`,
      archiveMember: 'pulumi/pulumi',
    },
  };
}

function talosctl(): ToolSpec {
  const release = `https://github.com/siderolabs/talos/releases/download/${TALOS}`;
  return {
    name: 'talosctl',
    version: TALOS,
    // By default, talosctl generates machine configurations for its own minor version.
    accepts: sameMinor(TALOS),
    probe: { args: ['version', '--client'], pattern: /(?:Tag:|Talos)\s+(v\S+)/ },
    recipe: {
      moduleDir: goModule('talosctl'),
      minutes: 10,
      packagePath: 'github.com/siderolabs/talos/cmd/talosctl',
      // The published module already contains its version; -X has no effect.
      ldflags: '',
    },
    download: { url: `${release}/talosctl-${OS}-${ARCH}`, checksumUrl: `${release}/sha256sum.txt` },
  };
}

function etcd(): ToolSpec {
  const release = `https://github.com/etcd-io/etcd/releases/download/${ETCD}`;
  const folder = `etcd-${ETCD}-${OS}-${ARCH}`;
  const archive = { url: `${release}/${folder}.tar.gz`, checksumUrl: `${release}/SHA256SUMS` };
  return {
    name: 'etcd',
    version: ETCD,
    accepts: sameMinor(ETCD),
    probe: { args: ['--version'], pattern: /etcd Version:\s+(\S+)/ },
    recipe: { moduleDir: goModule('etcd'), minutes: 2, packagePath: 'go.etcd.io/etcd/server/v3', ldflags: '' },
    download: OS === 'linux' ? { ...archive, archiveMember: `${folder}/etcd` } : undefined,
  };
}

function kubernetes(name: ToolName): ToolSpec {
  const url = `https://dl.k8s.io/release/${KUBERNETES}/bin/${OS}/${ARCH}/${name}`;
  return {
    name,
    version: KUBERNETES,
    accepts: sameMinor(KUBERNETES),
    probe: {
      args: name === 'kubectl' ? ['version', '--client'] : ['--version'],
      pattern: /(?:Kubernetes|Client Version:)\s+(v\S+)/,
    },
    recipe: {
      moduleDir: goModule('kubernetes'),
      minutes: name === 'kube-apiserver' ? 12 : 2,
      packagePath: `k8s.io/kubernetes/cmd/${name}`,
      ldflags: kubernetesVersionFlags(),
    },
    // The server programs are only published for Linux, kubectl for every system.
    download: OS === 'linux' || name === 'kubectl' ? { url, checksumUrl: `${url}.sha256` } : undefined,
  };
}

/**
 * Without these, the API server reports v0.0.0-master. Clients that check the version (talosctl, Helm, the Kubernetes
 * provider) then refuse it or disable features.
 */
function kubernetesVersionFlags(): string {
  const [, major, minor] = /^v(\d+)\.(\d+)\./.exec(KUBERNETES) ?? [];
  const values = [`gitVersion=${KUBERNETES}`, `gitMajor=${major}`, `gitMinor=${minor}`, 'gitTreeState=clean'];
  return ['k8s.io/component-base/version', 'k8s.io/client-go/pkg/version']
    .flatMap((path) => values.map((value) => `-X ${path}.${value}`))
    .join(' ');
}

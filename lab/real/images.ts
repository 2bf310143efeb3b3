import { join } from 'node:path';
import { type Layout, script } from './layout.js';
import { KUBERNETES_PODS, type Parts } from './parts/index.js';

/** A folder of the host at another place in an image. */
export interface MovedFolder {
  from: string;
  /** Without a leading slash. */
  to: string;
  /** Patterns of tar, from the folder. */
  without?: string[];
}

export type Layer = string | MovedFolder | Layout;

/** A container image. */
export interface Image {
  /** Folders of the host, or what to put into an empty one. */
  layers: Layer[];
  entrypoint?: string;
  user?: string;
  /** NAME=VALUE. Replaces the default, which has only PATH. */
  env?: string[];
}

/**
 * The lab's build of a public image. The programs of Kubernetes have the version of the tag, and etcd has its minor
 * version. The others are built once, for all tags.
 * @param name the last part of the image's name, for example kubelet.
 */
export function imageOf(parts: Parts, name: string, tag: string): Image | undefined {
  const single = (path: string, source: string, ...below: Layer[]): Image => ({
    layers: [...below, { programs: { [path]: source } }],
    entrypoint: `/${path}`,
  });
  const kubernetes = parts.kubernetes[tag];
  if (kubernetes && KUBERNETES_PODS.includes(name))
    return single(`usr/local/bin/${name}`, join(kubernetes, name), parts.base);
  if (kubernetes && name === 'kubelet') {
    const programs = { 'usr/local/bin/kubelet': script('kubelet'), 'usr/libexec/kubelet': join(kubernetes, name) };
    return { layers: [parts.base, { programs }] };
  }
  switch (name) {
    case 'etcd': {
      const services = parts.services[/\d+\.\d+/.exec(tag)?.[0] ?? ''];
      return services === undefined ? undefined : single('usr/local/bin/etcd', join(services, name));
    }
    case 'flannel':
      return single('opt/bin/flanneld', join(parts.flannel, 'flanneld'), parts.base, {
        programs: { 'opt/bin/install-conf': script('install-conf') },
      });
    case 'coredns':
      return single(name, join(parts.pods, name));
    case 'agnhost':
      return single(name, join(parts.agnhost, name));
    case 'pause':
    case 'web':
    case 'client':
      return single(name, join(parts.pods, 'labtool'));
    case 'busybox':
      return { layers: [parts.base] };
    default:
      return undefined;
  }
}

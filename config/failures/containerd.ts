import { isTalosAtLeast } from '@prox-ops/operations/runtime/talosRelease';
import { CONTAINERD_FILE } from '@prox-ops/operations/talosForm/places';
import { Problem } from '../problem';
import { listOf, mapping } from '../reading/values';
import type { PatchedMachine } from './machine';

/** The sections that version 4 of containerd's configuration has moved into plugins. Most keys of `debug` stay. */
const MOVED = { metrics: /\S/, grpc: /\S/, ttrpc: /\S/, debug: /^\s*(address|uid|gid)\s*=/m };

/** Talos 1.15 declares version 4, and containerd converts only a file that declares an older one. */
export function ignoredContainerdSections({ node, documents, setting, placeOf }: PatchedMachine): Problem[] {
  if (!isTalosAtLeast(node.release.talos, 15)) return [];
  const parts = [
    ...listOf(setting('machine.files')).filter((file) => mapping(file)['path'] === CONTAINERD_FILE),
    ...documents.filter(({ kind }) => kind === 'CRICustomizationConfig'),
  ];
  const sections = parts
    .map((part) => mapping(part)['content'])
    .flatMap((content) => (typeof content === 'string' ? content.split(/^\s*(?=\[)/m) : []));
  return Object.entries(MOVED).flatMap(([name, movedKey]) => {
    const heading = `[${name}]`;
    if (!sections.some((text) => text.startsWith(heading) && movedKey.test(text.slice(heading.length)))) return [];
    const present = `[plugins."io.containerd.server.v1.${name}"]`;
    const message = (nodes: string): string =>
      `containerd ignores settings of the section ${heading} on ${nodes}, because Talos ${node.release.talos} uses version 4 of its configuration.`;
    const remedy = `Move them to ${present}. Talos' release notes of 1.15 list the keys that have another place.`;
    return new Problem(placeOf(heading), present, heading, message, { remedy });
  });
}

import type { Pod } from '../../clients/kubernetesObjects.js';
import { workloadOf } from '../../workloads/objects.js';

/** A program, and the directories in which it keeps nothing that it would miss. Neither of the two exempts anything alone. */
export interface KnownProgram {
  names: RegExp;
  paths: RegExp;
}

const NAME_LABELS = ['app.kubernetes.io/name', 'app.kubernetes.io/component', 'app', 'k8s-app'];

/** Matches these directories and everything below them. Each is a regular expression. */
export function trees(...directories: string[]): RegExp {
  return new RegExp(`^/(${directories.join('|')})(/|$)`);
}

/** @param names a regular expression. Charts put the name of the release before it. @param directories see `trees`. */
export function program(names: string, ...directories: string[]): KnownProgram {
  return { names: new RegExp(`(^|-)(${names})$`), paths: trees(...directories) };
}

/** Whether the directory is known for the program that uses this volume: the pod as a whole, or only a sidecar. */
export function isKnownUse(programs: readonly KnownProgram[], pod: Pod, volume: string, path: string): boolean {
  const { labels = {} } = pod.metadata;
  const ofPod = [workloadOf(pod).replace(/.*\//, ''), ...NAME_LABELS.flatMap((label) => labels[label] ?? [])];
  const images = [...(pod.spec?.containers ?? []), ...(pod.spec?.initContainers ?? []).filter(isSidecar)]
    .filter(({ volumeMounts = [] }) => volumeMounts.some(({ name }) => name === volume))
    .map(({ image = '' }) => image.replace(/.*\//, '').replace(/[:@].*/, ''));
  return programs.some(
    ({ names, paths }) =>
      paths.test(path) &&
      (ofPod.some((name) => names.test(name)) || (images.length > 0 && images.every((image) => names.test(image)))),
  );
}

/** An init container that runs as long as its pod. */
export function isSidecar({ restartPolicy }: { restartPolicy?: string }): boolean {
  return restartPolicy === 'Always';
}

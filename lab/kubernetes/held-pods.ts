import type { V1Pod } from '@kubernetes/client-node';
import type { World } from '../world/world.js';
import { coalesce } from './coalesce.js';
import { ifExists } from './connection.js';
import { podPath } from './kubelets.js';
import { HELD_POD } from './names.js';
import type { Session } from './session.js';

/**
 * The fault pod-never-terminates: the first pod that is deleted on the node stays Terminating until the fault is
 * cleared or the pod is force-deleted. All pods of the node are marked in advance, because a mark after the deletion
 * could be too late. Once one was deleted, the others lose their mark. With the subject NODE/WORKLOAD, only pods of that
 * workload count.
 */
export class HeldPods {
  /** UID of the pod that stays Terminating, by node. */
  private readonly heldPods = new Map<string, string>();
  private readonly reconcile: () => void;

  constructor(
    private readonly world: World,
    private readonly session: Session,
  ) {
    this.reconcile = coalesce(
      () => this.update(),
      (error) => {
        if (session.signal.aborted) return;
        world.events.emit({ type: 'lab.failure', part: 'held-pods', message: String(error) });
      },
    );
    session.onPod((pod) => {
      if (this.isFaulty(pod) || isMarked(pod)) this.reconcile();
    });
    const stop = world.faults.onChange(({ name }) => {
      if (name === 'pod-never-terminates') this.reconcile();
    });
    session.signal.addEventListener('abort', stop, { once: true });
    this.reconcile();
  }

  private async update(): Promise<void> {
    if (this.session.signal.aborted) return;
    const faults = this.world.faults.list().filter(({ name }) => name === 'pod-never-terminates');
    for (const node of [...this.heldPods.keys()])
      if (!faults.some(({ subject }) => subject.split('/')[0] === node)) this.heldPods.delete(node);
    const pods = this.session.pods.list();
    for (const pod of pods) this.choosePod(pod);
    for (const pod of pods) await this.mark(pod);
  }

  private choosePod(pod: V1Pod): void {
    const node = pod.spec?.nodeName ?? '';
    const terminating = pod.metadata!.deletionTimestamp !== undefined;
    if (terminating && isMarked(pod) && this.isFaulty(pod) && !this.heldPods.has(node))
      this.heldPods.set(node, pod.metadata!.uid!);
  }

  private async mark(pod: V1Pod): Promise<void> {
    const held = this.heldPods.get(pod.spec?.nodeName ?? '');
    const wanted = this.isFaulty(pod) && (held === undefined || held === pod.metadata!.uid);
    if (wanted === isMarked(pod)) return;
    const annotations = { [HELD_POD]: wanted ? 'true' : null };
    await ifExists(this.session.connection.patch(podPath(pod), 'merge', { metadata: { annotations } }));
  }

  private isFaulty(pod: V1Pod): boolean {
    const node = pod.spec?.nodeName ?? '';
    const subjects = [node, `${node}/${pod.metadata?.labels?.['app.kubernetes.io/name']}`];
    return subjects.some((subject) => this.world.faults.has('pod-never-terminates', subject));
  }
}

function isMarked(pod: V1Pod): boolean {
  return pod.metadata?.annotations?.[HELD_POD] !== undefined;
}

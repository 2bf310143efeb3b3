import type { Any } from '../../simulation/world/apiServer';
import type { TestKubernetes } from './kubernetes';
import type { VirtualClock } from './virtualClock';

export type Endings = Record<string, { exitCode: number; message?: string }>;

/**
 * The Job controller and a kubelet, which the simulation lacks because it runs no probes. The pod of a Job appears after a
 * moment, with a status from the test.
 */
export class FakeJobs {
  /** The status of the pods of the next Jobs. By default, all containers succeed. */
  outcome: (job: Any) => object = (job) => ended(job, {});
  /** All created Jobs. */
  readonly made: Any[] = [];
  /** If set, no pod is created, and an event has this reason. */
  refused: string | undefined;

  constructor(
    private readonly kubernetes: TestKubernetes,
    private readonly clock: VirtualClock,
  ) {
    kubernetes.onCreate = (path, object) => {
      if (!path.includes('/jobs/')) return;
      this.made.push(object);
      clock.after(500, () => this.start(object));
    };
  }

  private start(job: Any): void {
    const { name, namespace } = job.metadata;
    if (!this.kubernetes.at(`/apis/batch/v1/namespaces/${namespace}/jobs/${name}`)) return;
    if (this.refused !== undefined) return this.addEvent(job, this.refused);
    const labels = { ...job.spec.template.metadata.labels, 'batch.kubernetes.io/job-name': name };
    const ownerReferences = [{ kind: 'Job', name, controller: true }];
    this.kubernetes.put(`/api/v1/namespaces/${namespace}/pods/${name}-x`, {
      metadata: {
        namespace,
        labels,
        ownerReferences,
        creationTimestamp: new Date(this.clock.now()).toISOString(),
      },
      spec: job.spec.template.spec,
      status: this.outcome(job),
    });
  }

  private addEvent(job: Any, message: string): void {
    const { name, namespace } = job.metadata;
    this.kubernetes.put(`/api/v1/namespaces/${namespace}/events/${name}.1`, {
      metadata: { namespace },
      involvedObject: { kind: 'Job', name },
      reason: 'FailedCreate',
      message,
    });
  }
}

/** The status of a pod whose containers have ended. Containers that are not in `endings` have succeeded. */
export function ended(job: Any, endings: Endings): object {
  const statuses = job.spec.template.spec.containers.map(({ name }: { name: string }) => ({
    name,
    state: { terminated: { exitCode: 0, ...endings[name] } },
  }));
  const failed = Object.values(endings).some(({ exitCode }) => exitCode !== 0);
  return { phase: failed ? 'Failed' : 'Succeeded', containerStatuses: statuses };
}

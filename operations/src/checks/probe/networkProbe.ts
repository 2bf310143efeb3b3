import { createHash, randomBytes } from 'node:crypto';
import { KubernetesError } from '../../clients/kubernetes.js';
import type { Event, Pod } from '../../clients/kubernetesObjects.js';
import { messageOf } from '../../runtime/errors.js';
import { until, type PollResult, type Watcher } from '../../runtime/time/waiting.js';
import {
  fail,
  pass,
  skipped,
  verdict,
  type CheckContext,
  type CheckResult,
  type WritingProbe,
  symptom,
} from '../../cluster/check.js';
import {
  EARLY_KEPT,
  EARLY_LABEL,
  NETWORK_PROBE,
  PROBE_LABEL,
  probeJob,
  type ProbeJob,
  type ProbeSpec,
  type Resolver,
} from './manifest.js';
import { outcomeOf, type ProbeOutcome } from './outcome.js';
import { nodeInService, peerOf } from './place.js';
import { ended } from '../../runtime/words.js';
import type { Writer } from '../retries.js';

export interface ProbeOptions extends Pick<ProbeSpec, 'pullsImage' | 'resolver'> {
  /** The node that it runs on; absent: a worker that is in service. */
  node?: string | undefined;
  /** Every write to the cluster goes through here. */
  write: Writer;
  signal: AbortSignal;
  /** What the answer is for. The first look takes over the Job that `start` has created for the same occasion. */
  occasion?: string | undefined;
}

type Jobs = `/apis/batch/v1/namespaces/${string}/jobs`;

/** Share of a check's timeout that the pod may use. The rest is for creating and deleting the Job. */
const SHARE = 0.8;
/** Longest time between two reads, in milliseconds. Usually, a watch reports changes earlier. */
const LOOK_EVERY = 5_000;
const EXPECTED = 'connections through cluster DNS, the service network and the pod network';

/**
 * Tests with a Job on one node whether its pods reach the cluster. A passed result is kept until `forget`, so that
 * repeated rounds of checks do not create a new Job each time.
 */
export class NetworkProbe implements WritingProbe {
  private passed: CheckResult | undefined;
  private running: Promise<CheckResult> | undefined;

  private hasRun = false;

  constructor(private readonly options: ProbeOptions) {}

  /** Creates the Job, and does not wait for it. A pod needs seconds to start, in which the run does other work. */
  async start(ctx: CheckContext): Promise<void> {
    const spec = await this.specOf(ctx);
    if (!('outcome' in spec)) await new OneProbe(ctx, this.options, spec).create(this.labelOf(spec));
  }

  forget(): void {
    this.passed = undefined;
  }

  /** @throws LeaseLost if this run may no longer write to the cluster. Any other error is a failed check. */
  async look(ctx: CheckContext): Promise<CheckResult> {
    if (this.passed) return this.passed;
    // When a check reaches its timeout, its probe may still be deleting the Job.
    this.running ??= this.run(ctx).finally(() => (this.running = undefined));
    const result = await this.running;
    if (result.outcome === 'pass') this.passed = result;
    return result;
  }

  private async run(ctx: CheckContext): Promise<CheckResult> {
    const spec = await this.specOf(ctx);
    if ('outcome' in spec) return spec;
    const name = await this.earlyJob(ctx, spec);
    const early = name === undefined ? undefined : await new OneProbe(ctx, this.options, { ...spec, name }).finish();
    // It ran while a node was still out of service, so its failure says nothing about the cluster as it is now.
    return early?.outcome === 'pass' ? early : new OneProbe(ctx, this.options, spec).run();
  }

  private async earlyJob({ session }: CheckContext, spec: ProbeSpec): Promise<string | undefined> {
    if (this.options.occasion === undefined || this.hasRun) return undefined;
    this.hasRun = true;
    const query = { labelSelector: `${EARLY_LABEL}=${this.labelOf(spec)}` };
    const [job] = (await session.kubernetes.list<ProbeJob>(jobsOf(spec), query)) ?? [];
    return job?.metadata.name;
  }

  /** The same only for Jobs that ask the same question on the same occasion. */
  private labelOf(spec: ProbeSpec): string {
    const question = JSON.stringify([this.options.occasion, { ...spec, name: '' }]);
    return createHash('sha256').update(question).digest('hex').slice(0, 32);
  }

  /** @returns the result instead, if no Job can run. */
  private async specOf({ settings, session }: CheckContext): Promise<ProbeSpec | CheckResult> {
    const image = settings.probeImage;
    if (image === undefined) return skipped('disabled (rollout.networkProbe)');
    const node = this.options.node ?? (await nodeInService(session.kubernetes));
    if (node === undefined) {
      const message = 'The network cannot be tested, because no node is Ready.';
      return fail(EXPECTED, 'no Ready node to run the probe on', message);
    }
    const { pullsImage, resolver } = this.options;
    const peer = resolver ? undefined : await peerOf(session.kubernetes, node);
    const seconds = Math.max(1, Math.floor(settings.healthCheckTimeout * SHARE));
    const name = `prox-ops-probe-${randomBytes(5).toString('hex')}`;
    return { name, namespace: settings.leaseNamespace, node, image, seconds, pullsImage, peer, resolver };
  }
}

/** One Job, from its creation to its deletion. */
class OneProbe {
  private readonly jobs: Jobs;
  private readonly ofPod: Record<string, string>;
  private readonly ofJob: Record<string, string>;

  constructor(
    private readonly ctx: CheckContext,
    private readonly options: ProbeOptions,
    private readonly spec: ProbeSpec,
  ) {
    this.jobs = jobsOf(spec);
    this.ofPod = { labelSelector: `batch.kubernetes.io/job-name=${spec.name}` };
    this.ofJob = { fieldSelector: `involvedObject.name=${spec.name}` };
  }

  async run(): Promise<CheckResult> {
    const refused = await this.create();
    return refused === undefined ? this.finish() : this.failed(`its Job could not be created: ${refused}`);
  }

  /** Waits for the result of the Job, and deletes it. */
  async finish(): Promise<CheckResult> {
    let outcome: ProbeOutcome;
    let left: string[];
    try {
      outcome = await this.ended();
    } finally {
      left = await this.clean();
    }
    return this.result(outcome, left);
  }

  /** @returns the reason if the API refuses the Job. */
  async create(early?: string): Promise<string | undefined> {
    const { kubernetes } = this.ctx.session;
    try {
      await this.options.write(() => kubernetes.create(this.jobs, probeJob(this.spec, early)));
      return undefined;
    } catch (error) {
      if (!(error instanceof KubernetesError)) throw error;
      // The name is random, so this is our own Job: the first answer was lost, and the client retried.
      return error.status === 409 ? undefined : error.explanation;
    }
  }

  /** Watches the pod and the events of the Job. Only the events show why a pod is missing. */
  private ended(): Promise<ProbeOutcome> {
    const { clock } = this.ctx;
    const { seconds } = this.spec;
    return until<ProbeOutcome>({
      clock,
      signal: this.options.signal,
      timeout: seconds * 1000,
      every: LOOK_EVERY,
      watch: [this.watching('pods', this.ofPod), this.watching('events', this.ofJob)],
      look: () => this.look(),
      onTimeout: ({ waiting }) => ({ kind: 'failed', why: `not finished after ${seconds} s: ${waiting}` }),
    });
  }

  private async look(): Promise<PollResult<ProbeOutcome>> {
    const { kubernetes } = this.ctx.session;
    const { namespace } = this.spec;
    const [pod] = (await kubernetes.list<Pod>(`/api/v1/namespaces/${namespace}/pods`, this.ofPod)) ?? [];
    const events = pod ? [] : await kubernetes.list<Event>(`/api/v1/namespaces/${namespace}/events`, this.ofJob);
    return outcomeOf(pod, events ?? [], this.spec);
  }

  private watching(what: 'pods' | 'events', query: Record<string, string>): Watcher {
    const path = `/api/v1/namespaces/${this.spec.namespace}/${what}` as const;
    return (onChange, signal) => this.ctx.session.kubernetes.watch(path, query, onChange, signal);
  }

  /**
   * Deletes the Job with its pod, and the leftovers of killed runs.
   * @returns the Jobs that could not be deleted, with the reasons. Kubernetes deletes them later.
   */
  private async clean(): Promise<string[]> {
    try {
      const query = { labelSelector: `${PROBE_LABEL}=${NETWORK_PROBE}` };
      const jobs = (await this.ctx.session.kubernetes.list<ProbeJob>(this.jobs, query)) ?? [];
      const own = jobs.find(({ metadata }) => metadata.name === this.spec.name);
      const due = jobs.filter((job) => job === own || (own && isLeft(job, own)));
      return (await Promise.all(due.map((job) => this.remove(job.metadata.name)))).flat();
    } catch (error) {
      return [`${this.spec.name} (${messageOf(error)})`];
    }
  }

  private async remove(name: string): Promise<string[]> {
    const { kubernetes } = this.ctx.session;
    try {
      // By default, the API keeps the pod of a deleted Job.
      const query = { propagationPolicy: 'Background' };
      await this.options.write(() => kubernetes.delete(`${this.jobs}/${name}`, query));
      return [];
    } catch (error) {
      return [`${name} (${messageOf(error)})`];
    }
  }

  private result(outcome: ProbeOutcome, left: string[]): CheckResult {
    const undeleted =
      left.length > 0 ? `; could not delete ${left.join(', ')}: Kubernetes deletes it within minutes` : '';
    if (outcome.kind === 'failed') return this.failed(`${outcome.why}${undeleted}`, outcome.isolated);
    const { node, peer } = this.spec;
    const pods = peer ? `pod network to ${peer.node}` : 'pod network not probed: no CoreDNS pod on another node';
    return pass(`on ${node}: cluster DNS, service network, ${pods}${undeleted}`);
  }

  private failed(why: string, isolated = false): CheckResult {
    const { node, resolver } = this.spec;
    if (resolver && isolated) return unresolved(node, resolver, why);
    const text = `probe on ${node}: ${why}`;
    const message = isolated
      ? `A test pod on ${node} cannot connect through ${ended(why)}`
      : `The network test on ${node} did not run to its end: ${ended(why)}`;
    const result = fail(EXPECTED, text, message);
    return isolated ? { ...result, problems: [symptom(text, { message, object: node, node })] } : result;
  }
}

function jobsOf({ namespace }: ProbeSpec): Jobs {
  return `/apis/batch/v1/namespaces/${namespace}/jobs`;
}

function unresolved(node: string, resolver: Resolver, why: string): CheckResult {
  const subjects = { cluster: `Pods on ${node}`, node: `A new CoreDNS pod on ${node}` };
  const who = typeof resolver === 'object' ? `The DNS pod ${resolver.address} on ${node}` : subjects[resolver];
  const text = `${who} can no longer resolve names outside the cluster (${why})`;
  return verdict([symptom(text, { object: `${node} outside names` })], 'an answer for a name outside the cluster', '');
}

/** Whether no run can still wait for a Job, by the API server's clock. Then the run that created it was killed. */
function isLeft({ metadata, spec }: ProbeJob, own: ProbeJob): boolean {
  const age = Date.parse(own.metadata.creationTimestamp ?? '') - Date.parse(metadata.creationTimestamp ?? '');
  const kept = metadata.labels?.[EARLY_LABEL] === undefined ? 0 : EARLY_KEPT;
  return age > ((spec?.activeDeadlineSeconds ?? 0) + kept) * 1000;
}

import { holds } from '../clients/kubernetesObjects.js';
import { verdict, type CheckContext, type CheckResult, type WritingProbe } from '../cluster/check.js';
import type { NamePath } from '../lease/leaseRecord.js';
import { fenced, recordProgress, requireLease } from '../lease/rolloutLease.js';
import { readNode } from '../node/cordon.js';
import type { Step } from '../step/step.js';
import { isAcceptedMissing, subjectOn } from '../workloads/accepted.js';
import { probeInStep } from './network.js';
import type { Resolver } from './probe/manifest.js';
import type { NetworkProbe, ProbeOptions } from './probe/networkProbe.js';
import { dnsPods } from './probe/place.js';
import { checkContextOf } from './runner.js';

type FailedCheck = Extract<CheckResult, { outcome: 'fail' }>;

export const NAME_PATHS: NamePath[] = ['cluster', 'node'];
/** The only port that a pod's resolver can ask. */
const DNS_PORT = 53;

/** Keeps `workingNamePaths` in the lease. The first record stays, because a resumed run would record the damage. */
export async function recordNamePaths(step: Step): Promise<void> {
  if (!testsNames(step) || (await requireLease(step)).progress.namePaths) return;
  await recordProgress(step, { namePaths: await workingNamePaths(step) });
}

/** The paths on which pods of the node get an answer for an outside name now. An air-gapped cluster has none. */
export async function workingNamePaths(step: Step): Promise<NamePath[]> {
  const node = testsNames(step) ? await readNode(step) : undefined;
  if (!node || !holds(node, 'Ready')) return [];
  const context = checkContextOf(step);
  const lookups = new Lookups(step, beforeChange(step));
  const ask = (): Promise<FailedCheck[][]> => Promise.all(NAME_PATHS.map((path) => lookups.failures(context, path)));
  let failures = await ask();
  // The first pull of the image may take all of a probe's time.
  if (failures.flat().some(hasNotRun)) failures = await ask();
  const unknown = failures.flat().find(hasNotRun);
  if (unknown) step.report(`The health checks may not notice if pods lose outside names. ${unknown.message}`);
  return NAME_PATHS.filter((_, index) => failures[index]?.length === 0);
}

/** The occasion of the probes that `workingNamePaths` takes over. */
export function beforeChange({ ctx }: Step): string {
  return `${ctx.runId} before`;
}

/** The network probe after a change. Pods must also resolve outside names on each path that worked before it. */
export function probeAfterChange(
  step: Step,
  paths: readonly NamePath[] = [],
  options: Pick<ProbeOptions, 'pullsImage' | 'occasion'> = {},
): WritingProbe {
  const network = probeInStep(step, options);
  if (!testsNames(step)) return network;
  let lookups = new Lookups(step, options.occasion);
  return {
    forget: (): void => {
      network.forget();
      lookups = new Lookups(step);
    },
    look: async (ctx): Promise<CheckResult> => {
      // CoreDNS may forward to a pod that waits for another node of the batch.
      const due = paths.filter((path) => path === 'node' || !ctx.away?.length);
      const [result, ...failures] = await Promise.all([
        network.look(ctx),
        ...due.map((path) => lookups.failures(ctx, path)),
      ]);
      const [first] = failures.flat();
      if (!first || hasNotRun(result)) return result;
      // If no path works, the name server itself may be down, and a rollback of the node would not help.
      const blame = failures.some((ofPath) => ofPath.length === 0) && { node: step.node.name };
      const lost = failures.flat().flatMap(({ problems = [] }) => problems);
      if (lost.length === 0) return result.outcome === 'fail' ? result : first;
      const others = result.outcome === 'fail' ? (result.problems ?? []) : [];
      const blamed = lost.map((one) => ({ ...one, ...blame, acceptedAs: subjectOf(step.node.name) }));
      return verdict([...others, ...blamed], first.expected, '');
    },
  };
}

/** One probe for each resolver. A probe that has passed does not run again. */
export class Lookups {
  private readonly probes = new Map<string, NetworkProbe>();

  constructor(
    private readonly step: Step,
    private readonly occasion?: string,
    private readonly node = step.node.name,
    private readonly fence = fenced,
  ) {}

  /** See `NetworkProbe.start`. */
  async start(ctx: CheckContext, paths: readonly NamePath[]): Promise<void> {
    const probes = await Promise.all(paths.map((path) => this.probesOf(ctx, path)));
    await Promise.all(probes.flat().map((probe) => probe.start(ctx)));
  }

  async failures(ctx: CheckContext, path: NamePath): Promise<FailedCheck[]> {
    const results = await Promise.all((await this.probesOf(ctx, path)).map((probe) => probe.look(ctx)));
    return results.filter((result) => result.outcome === 'fail');
  }

  private async probesOf(ctx: CheckContext, path: NamePath): Promise<NetworkProbe[]> {
    // A DNS pod keeps the name servers that it started with. Behind the Service, the other pods would hide that.
    const pods = path === 'cluster' ? await dnsPods(ctx.session.kubernetes) : [];
    const own = pods.filter(({ node, port }) => node === this.node && port === DNS_PORT);
    return [path, ...own].map((resolver) => this.probeOf(resolver));
  }

  private probeOf(resolver: Resolver): NetworkProbe {
    const key = JSON.stringify(resolver);
    const { step, node, occasion, fence } = this;
    const probe = this.probes.get(key) ?? probeInStep(step, { node, resolver, occasion }, fence);
    this.probes.set(key, probe);
    return probe;
  }
}

function hasNotRun(result: CheckResult): boolean {
  return result.outcome === 'fail' && result.problems === undefined;
}

/** Whether outside names are tested on this node. */
export function testsNames(step: Step, node = step.node.name): boolean {
  return step.settings.probeImage !== undefined && !isAcceptedMissing(subjectOf(node), step.settings);
}

function subjectOf(node: string): string {
  return subjectOn(node, 'outside-names');
}

import { isDeepStrictEqual } from 'node:util';
import { parseAllDocuments } from 'yaml';
import { awaitApiServer, handOverApi } from './apiServer.js';
import { readEtcd } from '../checks/etcdView.js';
import { StepError, type StepContext } from '../lifecycle/contract.js';
import { messageOf, PreconditionFailed } from '../runtime/errors.js';
import { openStep, OWN_RUN, type Step, type StepDeps, type StepInputs } from '../lifecycle/step.js';

/** Settings below `cluster` that no static pod reads. */
const NOT_FOR_PODS = [
  'adminKubeconfig',
  'allowSchedulingOnControlPlanes',
  'coreDNS',
  'discovery',
  'etcd',
  'extraManifests',
  'inlineManifests',
  'proxy',
];
/** Milliseconds for a machine to accept its configuration. The engine does not report to us when it refuses. */
const APPLIED_WITHIN = 60_000;
const NAME = 'configuration';

/** Whether Talos may restart a control plane's static pods for this change of its machine configuration (YAML). */
export function restartsStaticPods(before: string, after: string): boolean {
  return !isDeepStrictEqual(podSettings(before), podSettings(after));
}

function podSettings(text: string): unknown[] {
  return parseAllDocuments(text).flatMap((document): unknown[] => {
    const content = (document.toJS() ?? {}) as { kind?: string; cluster?: object };
    if (content.kind?.startsWith('Kube')) return [content];
    return Object.entries(content.cluster ?? {}).filter(([key]) => !NOT_FOR_PODS.includes(key));
  });
}

/**
 * An engine update would give all control planes their new configuration at once. Then all API servers restart together,
 * and after a wrong flag none returns. This lets them pass one at a time, and stops at the first that fails.
 */
export class ApiServerRestarts {
  /** The last node that was let through. Rejects when one was not. */
  private last: Promise<Step | undefined> = Promise.resolve(undefined);
  /** By node that has its configuration: whether its API server has returned. */
  private readonly returned = new Map<string, Promise<boolean>>();

  constructor(
    private readonly ctx: Partial<StepContext> = {},
    private readonly deps: Partial<StepDeps> = OWN_RUN,
  ) {}

  /** Waits until the node may get its configuration. @throws StepError. */
  async before(inputs: StepInputs): Promise<void> {
    const step = await openStep(NAME, inputs, this.ctx, this.deps);
    const { session, node, settings } = step;
    // Nothing is lost if it does not serve, and the configuration may be the cure.
    if (await isBroken(step)) return;
    this.last = this.last.then(async (previous) => {
      if (previous) await this.awaitReturn(previous);
      const view = await readEtcd(session.talos, inputs.access.controlPlanes);
      await handOverApi(step, view, { timeout: settings.healthTimeout, write: (_, act) => act() });
      return step;
    });
    await this.last.catch((error: unknown) => fail(step, error, `${node.name} keeps its configuration`));
  }

  /** Call when the node has its configuration. @throws StepError if its API server does not return. */
  async after(inputs: StepInputs): Promise<void> {
    const step = await openStep(NAME, inputs, this.ctx, this.deps);
    const waiting = this.awaitRestart(step);
    this.returned.set(
      step.node.name,
      waiting.then(
        () => true,
        () => false,
      ),
    );
    await waiting.catch((error: unknown) => fail(step, error, `${step.node.name} has the new configuration`));
  }

  private async awaitRestart(step: Step): Promise<void> {
    // Without etcd it cannot serve: the first build is not finished, or the node is being replaced.
    const etcd = await step.session.talos.serviceState(step.node.address, 'etcd');
    if (etcd.startsWith('Running')) await awaitApiServer(step, false);
  }

  private async awaitReturn({ node: { name }, ctx: { clock } }: Step): Promise<void> {
    const end = clock.elapsed() + APPLIED_WITHIN;
    while (!this.returned.has(name) && clock.elapsed() < end) await clock.delay(500);
    if (await this.returned.get(name)) return;
    throw new PreconditionFailed(`${name} to serve with its new configuration first`, 'it does not');
  }
}

/** On a slow disk, a working API server fails a single check now and then. */
async function isBroken({ session, node, ctx }: Step): Promise<boolean> {
  for (let look = 0; look < 3; look++) {
    if ((await session.apiServers.notReady(node.address)) === undefined) return false;
    await ctx.clock.delay(2_000);
  }
  return true;
}

function fail(step: Step, error: unknown, state: string): never {
  const { expected = 'an answer', found = messageOf(error) } = error instanceof PreconditionFailed ? error : {};
  const next = 'correct the patches in the stack file, or repair that control plane; then run the same command again';
  throw new StepError(step.node.name, NAME, { expected, found: step.redact(found), state, next });
}

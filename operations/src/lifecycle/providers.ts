import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { TaintedInputs } from '../node/taints.js';
import type { LifecycleInputs, LifecycleStep, StepContext, ClusterAccess } from '../runtime/contract/contract.js';
import { type Environment, runContext } from '../runtime/contract/runContext.js';
import {
  describedDevices,
  formerReleasesOf,
  diffStep,
  diffIdentity,
  type IdentityInputs,
  type LifecycleDiff,
  UNKNOWN,
} from './diff.js';
import { refuseNewNode } from '../guards/directUpdate.js';
import { refuseDeletedVm, refuseInterrupted, refuseUnreadLease } from './interrupted.js';
import { join, leave, removeNode, taint } from './steps.js';
import { MEMORY_OF_PROCESS, type UpdateMemory } from './updateMemory.js';
import { refuseBareDestroy } from '../runtime/contract/teardown.js';
import type { StepDeps } from '../step/step.js';
import { STEP } from '../runtime/contract/table.js';
import { prepareForEngine } from '../runtime/findings/throughEngine.js';
import { useLinkedTalosctl } from '../runtime/processes/linkedTalosctl.js';
import { realProcesses } from '../runtime/processes/processes.js';
import { removeKubeconfigsAfterEngine } from '../runtime/processes/pluginKubeconfigs.js';

/**
 * The providers of the lifecycle resources, as Pulumi's dynamic provider calls them. A delete runs the code in the state, which
 * is a call of one of these functions. So their names and arguments never change, and old nodes leave with current code.
 */
export interface Provider<T> {
  check: (olds: T, news: T) => Promise<{ inputs: object }>;
  create: (inputs: T) => Promise<{ id: string; outs: object }>;
  diff: (id: string, olds: T, news: T) => Promise<Pick<LifecycleDiff, 'changes'>>;
  update: (id: string, olds: T, news: T) => Promise<{ outs: object }>;
  delete: (id: string, inputs: T) => Promise<void>;
}

/** Create runs the step's part of joining the cluster, delete that of leaving it. */
export function lifecycleProvider(
  step: LifecycleStep,
  ctx?: Partial<StepContext>,
  deps?: Partial<StepDeps>,
  memory: UpdateMemory = MEMORY_OF_PROCESS,
): Provider<TaintedInputs> {
  // `pulumi refresh` and `pulumi destroy` run no program.
  removeKubeconfigsAfterEngine();
  return storingAccessOnce(deps?.env, {
    create: (inputs) =>
      withoutTrace(async () => {
        const found = await join(step, inputs, ctx, deps);
        if (step === STEP.NodeReady && inputs.node.role === 'worker') await taint(inputs, ctx, deps);
        return { id: `${inputs.node.name}/${step}`, outs: { ...inputs, found } };
      }),
    diff: (_id, olds, news) =>
      withoutTrace(() => {
        const diff = diffStep(step, olds, news, deps?.processes, deps?.env, memory);
        if (diff.replaces.length > 0) refuseUnreadLease(olds.node.name, memory);
        return diff;
      }),
    // Stores the new inputs, for a later delete.
    update: async (_id, { taints, ...olds }, news) => {
      if (!isDeepStrictEqual(taints, news.taints)) await withoutTrace(() => taint(news, ctx, deps));
      return { outs: { ...olds, ...news } };
    },
    delete: (_id, inputs) =>
      withoutTrace(async () => {
        refuseBareDestroy(inputs.access.clusterName, deps?.env, deps?.processes);
        await leave(step, memory.withCurrentWaivers(inputs), { ...ctx, change: memory.changeFor(inputs.node) }, deps);
        if (step === STEP.NodeReady) memory.pastLastCheck.add(inputs.node.name);
      }),
  });
}

/** Only the outputs of its resources have the credentials. The provider still gets them with all inputs. */
export function storingAccessOnce<T extends Pick<LifecycleInputs, 'access'>>(
  env: StepDeps['env'] | undefined,
  provider: Omit<Provider<T>, 'check'>,
): Provider<T> {
  useLinkedTalosctl();
  return {
    check: (_olds, news) => Promise.resolve({ inputs: { ...news, access: accessForInputs(news.access, env) } }),
    create: async (inputs) => provider.create(withAccess(inputs)),
    diff: async (id, olds, news) => provider.diff(id, olds, withAccess(news, olds)),
    update: async (id, olds, news) => provider.update(id, olds, withAccess(news)),
    delete: provider.delete,
  };
}

/** Only the trace of these helps anyone. */
const DEFECTS = [TypeError, RangeError, ReferenceError, SyntaxError];

/**
 * Pulumi prints `ERROR: STACK TRACE` if one of these calls fails, and then the message as the error of the resource. A
 * refusal or a stopped step is not a fault of the program, so its trace would only hide what to do next.
 */
export async function withoutTrace<T>(act: () => T | Promise<T>, env?: Environment): Promise<T> {
  try {
    return await act();
  } catch (error) {
    prepareForEngine(error, env);
    if (error instanceof Error && !DEFECTS.some((kind) => error instanceof kind))
      Object.assign(error, { toString: () => 'Stopped', stack: 'the error of the resource has the reason' });
    throw error;
  }
}

/** It is deleted only when the node is removed from the stack, after its VM. */
export function identityProvider(memory: UpdateMemory = MEMORY_OF_PROCESS): Provider<IdentityInputs> {
  const provider = storingAccessOnce<IdentityInputs>(undefined, {
    create: async (inputs) => {
      // In a first build, the provider host may get no other call for many minutes.
      realProcesses.endWithEngine();
      await withoutTrace(() => refuseNewNode(inputs, memory.nextMachines.get(inputs.node.name)));
      return { id: inputs.node.uuid, outs: inputs };
    },
    diff: (_id, olds, news) =>
      withoutTrace(async () => {
        const devices = news.devices && { next: news.devices, former: describedDevices(olds) };
        memory.successors.set(news.node.name, { node: news.node, noNewVm: news.noNewVm, needs: news.needs, devices });
        memory.settings = news.settings;
        await refuseInterrupted(olds, { memory });
        await refuseDeletedVm(olds);
        return diffIdentity(olds, news, realProcesses, memory);
      }),
    update: (_id, olds, news) => {
      const formerReleases = formerReleasesOf(olds);
      const formerDevices = olds.devices && { formerDevices: describedDevices(olds) };
      return Promise.resolve({ outs: { ...news, ...formerDevices, ...(formerReleases && { formerReleases }) } });
    },
    delete: (_id, inputs) => withoutTrace(() => removeNode(inputs)),
  });
  return {
    ...provider,
    check: (olds, { nextMachine, ...news }) => {
      // A preview may not know it, and runs no step.
      if (typeof nextMachine === 'object') memory.nextMachines.set(news.node.name, nextMachine);
      return provider.check(olds, news);
    },
  };
}

/**
 * The state has the inputs and the outputs of each resource, and the engine writes all of it after each step. A delete gets
 * only the outputs, so the inputs need no credentials: they get a digest instead. The engine checks inputs before it
 * passes them to a create, diff or update, and does all of that with one provider process.
 */
const checked = new Map<string, ClusterAccess>();

/** What the inputs in the state have in place of the credentials. */
function accessForInputs(access: ClusterAccess | string, env?: Environment): ClusterAccess | string {
  // A preview may not know them.
  if (typeof access === 'string' || runContext(env).preview?.isAdoptionTrial === true) return access;
  const digest = createHash('sha256').update(JSON.stringify(access)).digest('base64url');
  checked.set(digest, access);
  return digest;
}

/**
 * The inputs with their credentials.
 * @param outputs of the same resource. To find what depends on a replaced VM, the engine diffs inputs from the state.
 * @throws Error if neither is known.
 */
function withAccess<T extends { access: ClusterAccess }>(inputs: T, outputs?: T): T {
  const stored: unknown = inputs.access;
  if (typeof stored !== 'string' || stored === UNKNOWN) return inputs;
  const access = checked.get(stored) ?? outputs?.access;
  if (access) return { ...inputs, access };
  throw new Error('This update lacks the credentials of the cluster for one of its steps. Run the same command again.');
}

import { findingsDuringReboot, hasLeader, memberOf, readEtcd } from '../../cluster/etcdView.js';
import { ClusterView } from '../../cluster/view.js';
import { saveIfEtcdAnswers } from '../../etcd/beforeChange.js';
import { acquireLease, fenced, releaseLease } from '../../lease/rolloutLease.js';
import { refuseClosedGate, refuseUnstartableVm } from '../../guards/possibleVm.js';
import { proxOps } from '../../runtime/findings/remedy.js';
import type { PollResult } from '../../runtime/time/waiting.js';
import { expectWithin, type Step, waitFor } from '../../step/step.js';
import { waitForVmLock } from '../../vm/vmLock.js';
import { restartVm } from './machine.js';
import { refuseBlockers } from '../../runtime/findings/refusal.js';
import type { NodeSteps } from '../../lifecycle/nodeSteps.js';
import type { ChangeMethod } from '../../procedure/changeNodes.js';
import type { ChangeProgress } from '../../procedure/recovery.js';
import type { Power } from '../../vm/machinePower.js';

/*
 * A control plane that lacks memory, cores or disk space takes the Kubernetes API down. Without that API, no pod can be drained
 * and no lease taken. A restart with more of them keeps all data, and needs no way back.
 */

/** Seconds. A machine that has just booted, perhaps for another run, has its API server back by then. */
const RETURNS_WITHIN = 90;
/** Milliseconds. */
const LOOK_EVERY = 5_000;
/** The machine itself has said so. After a timeout, only the way from this computer may be blocked. */
const ANSWER_OF_MACHINE = /^not ready: |^\/readyz answers 5|ECONNREFUSED|ECONNRESET|connection refused/;

/** Whether the machine of this control plane runs, and shows for a while that its API server is down. */
export async function staysWithoutApiServer(step: Step): Promise<boolean> {
  const { session, node } = step;
  let isShown = false;
  const look = async (): Promise<PollResult<boolean>> => {
    const why = await session.apiServers.notReady(node.address);
    if (why === undefined) return { done: false };
    const status = await session.talos.machineStatus(node.address).catch(() => undefined);
    isShown ||= status !== undefined && (!status.ready || ANSWER_OF_MACHINE.test(why));
    return { waiting: 'its API server may still start' };
  };
  return waitFor(step, { timeout: RETURNS_WITHIN, every: LOOK_EVERY, look, onTimeout: () => isShown });
}

/** Restarts such a control plane without a drain. After a failure, it stays as it is. */
export class Growth implements ChangeMethod {
  readonly name: string;
  private machine: ChangeProgress['machine'] = 'untouched';

  /** @param grow works on its VM while that is off. */
  constructor(
    private readonly steps: NodeSteps,
    private readonly grow: () => Promise<void>,
  ) {
    this.name = steps.inputs.node.name;
  }

  change(): Promise<void> {
    return this.steps.phase('change', () => this.steps.withoutLease('restart', (step) => this.guarded(step)));
  }

  join(): Promise<void> {
    return Promise.resolve();
  }

  restore(): Promise<void> {
    return Promise.resolve();
  }

  inspect(): Promise<ChangeProgress> {
    return Promise.resolve({ machine: this.machine });
  }

  private async guarded(step: Step): Promise<void> {
    const { session, node, inputs } = step;
    await waitForVmLock(step);
    await refuseClosedGate(step);
    await refuseUnstartableVm(step);
    await saveIfEtcdAnswers(step, { isRecovery: true });
    if (await ClusterView.of(step).apiTrouble()) return this.restart(step, (act) => act());
    // An earlier control plane has brought the API back, and that must stay so.
    const etcd = await readEtcd(session.talos, inputs.access.controlPlanes);
    refuseBlockers(findingsDuringReboot(etcd, memberOf(etcd, node)));
    const { wasInService } = await acquireLease(step);
    try {
      await this.restart(step, (act) => fenced(step, act));
    } finally {
      if (wasInService) await releaseLease(step);
    }
  }

  private async restart(step: Step, write: Power['write']): Promise<void> {
    const hadQuorum = await hasQuorum(step);
    step.report('restarting it with its larger VM, and without a drain, because its API server is down');
    this.machine = 'off';
    await restartVm(step, this.grow, { write, startsAfterFailure: true });
    await awaitReturn(step, hadQuorum);
  }
}

async function hasQuorum({ session, inputs }: Step): Promise<boolean> {
  const etcd = await readEtcd(session.talos, inputs.access.controlPlanes).catch(() => undefined);
  return [...(etcd?.live.values() ?? [])].some(({ status }) => hasLeader(status) && status.errors === '');
}

/** Without a quorum, its API server needs the next control plane, too. */
function awaitReturn(step: Step, hadQuorum: boolean): Promise<void> {
  const { session, node, settings } = step;
  const look = async (): Promise<PollResult<void>> => {
    const why = await session.apiServers.notReady(node.address);
    if (why === undefined) return { done: undefined };
    const runs = await session.talos.version(node.address).then(Boolean, () => false);
    const needsOthers = runs && !hadQuorum && !(await hasQuorum(step));
    return needsOthers ? { done: undefined } : { waiting: `its API server is not ready (${why})` };
  };
  return expectWithin(step, {
    timeout: settings.nodeReadyTimeout,
    every: LOOK_EVERY,
    look,
    failure: `${node.name} keeps its larger VM, but did not work`,
    setting: 'rollout.nodeReadyTimeout',
    remedy: () => `find out why with ${proxOps(`health ${node.name}`)}`,
  });
}

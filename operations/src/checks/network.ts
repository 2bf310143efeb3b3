import type { Session } from '../clients/session.js';
import { skipped, type Check } from '../cluster/check.js';
import { fenced } from '../lease/rolloutLease.js';
import type { ClusterAccess } from '../runtime/contract/contract.js';
import { ownNodes } from '../step/ownCluster.js';
import type { Step } from '../step/step.js';
import { NetworkProbe, type ProbeOptions } from './probe/networkProbe.js';
import type { Writer } from './retries.js';

export const networkCheck: Check = {
  id: 'network',
  describe: 'a pod resolves the API by name, and reaches it through the service network and a pod on another node',
  how: 'Kubernetes: a Job on one node (label prox-ops.io/probe), removed afterwards',
  run: (ctx) => {
    if (ctx.settings.probeImage === undefined) return Promise.resolve(skipped('disabled (rollout.networkProbe)'));
    if (!ctx.probe) return Promise.resolve(skipped('this command creates no Job in the cluster'));
    return ctx.probe.look(ctx);
  },
};

/** By default, the pod runs on the step's node, and each write needs the step's lease. */
export function probeInStep(step: Step, options: Omit<ProbeOptions, 'write' | 'signal'>, fence = fenced): NetworkProbe {
  const write: Writer = (act) => fence(step, act);
  return new NetworkProbe({ node: step.node.name, write, signal: step.ctx.signal, ...options });
}

/**
 * Probes the network on request, from this node or a worker in service. @throws Refusal before its first write if the API
 * is another cluster's.
 */
export function probeOnRequest(
  session: Session,
  access: ClusterAccess,
  signal: AbortSignal,
  node?: string,
): NetworkProbe {
  const write: Writer = async (act) => {
    await ownNodes(session, access);
    return act();
  };
  return new NetworkProbe({ write, signal, node });
}

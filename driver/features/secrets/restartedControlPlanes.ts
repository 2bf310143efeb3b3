import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import type { Pod } from '@prox-ops/operations/clients/kubernetesObjects';
import type { TalosCli } from '@prox-ops/operations/clients/talos';
import { missingStaticPods } from '@prox-ops/operations/cluster/staticPods';
import { messageOf } from '@prox-ops/operations/runtime/errors';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import { type PollResult, silent, until, type WaitRequest } from '@prox-ops/operations/runtime/waiting';

interface ControlPlaneClients {
  talos: Pick<TalosCli, 'staticPods'>;
  kubernetes: Pick<Kubernetes, 'list'>;
}

/**
 * Waits until each control plane runs the static pods that Talos has defined last. Its kubelet may start them almost a minute after
 * `talosctl rotate-ca` has ended. The API answers until then, so a command that begins meanwhile would lose it.
 * @returns a warning if the time has run out.
 */
export function awaitRestartedControlPlanes(
  { talos, kubernetes }: ControlPlaneClients,
  controlPlanes: readonly { name: string; address: string }[],
  waiting: Pick<WaitRequest<unknown>, 'clock' | 'signal' | 'timeout'>,
): Promise<string | undefined> {
  const compare = async (pods: Pod[] = []): Promise<PollResult<undefined>> => {
    for (const { name, address } of controlPlanes) {
      const missing = await talos.staticPods(address).then(
        (defined) => missingStaticPods(name, defined, pods),
        (error: unknown) => `Talos does not answer (${messageOf(error)})`,
      );
      if (missing !== '') return { waiting: `on ${name}, ${missing}` };
    }
    return { done: undefined };
  };
  return until<string | undefined>({
    ...waiting,
    every: 2_000,
    look: () =>
      kubernetes
        .list<Pod>('/api/v1/namespaces/kube-system/pods')
        .then(compare, (error: unknown) => silent('the Kubernetes API', error)),
    onTimeout: (timeout) =>
      `The control plane has not restarted with the new CA within ${timeout.seconds} s: ${timeout.waiting}. ` +
      `Restart no node until its pods run. To check them: ${proxOps('health')}`,
  });
}

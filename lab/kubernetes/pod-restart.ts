import type { V1ContainerStatus, V1Pod } from '@kubernetes/client-node';
import { MOUNTED_POD } from './names.js';

/**
 * Patches of a pod after its node has booted. The kubelet no longer finds the containers that it had reported as
 * running, so it counts a restart and starts them again. The pod's phase does not change, but it is not ready.
 * @param isNewMachine its kubelet never ran the containers, and counts from 0.
 * @returns undefined if no container was running.
 */
export function restartedPod(
  pod: V1Pod,
  now: Date,
  isNewMachine = false,
): { metadata: object; status: object } | undefined {
  const statuses = pod.status?.containerStatuses ?? [];
  if (pod.status?.phase !== 'Running' || statuses.length === 0) return undefined;
  return {
    metadata: { metadata: { annotations: { [MOUNTED_POD]: null } } },
    status: {
      status: {
        containerStatuses: statuses.map((status) => ({
          ...lost(status),
          ...(isNewMachine && { restartCount: 0, lastState: {} }),
        })),
        conditions: ['Ready', 'ContainersReady'].map((type) => ({
          type,
          status: 'False',
          reason: 'ContainersNotReady',
          message: `containers with unready status: [${statuses.map((status) => status.name).join(' ')}]`,
          lastTransitionTime: now,
        })),
        // A recreated machine may have another address, and then its pods have, too.
        hostIP: null,
        hostIPs: null,
        podIP: null,
        podIPs: null,
      },
    },
  };
}

function lost(status: V1ContainerStatus): V1ContainerStatus {
  return {
    ...status,
    ready: false,
    started: false,
    restartCount: status.restartCount + 1,
    state: { waiting: { reason: 'ContainerCreating' } },
    lastState: {
      terminated: {
        exitCode: 137,
        reason: 'ContainerStatusUnknown',
        message: 'The container could not be located when the pod was terminated',
      },
    },
  };
}

import { AWAITS_REPLACEMENT } from '@prox-ops/operations/lease/rolloutStatus';

/** User of all containers. GitHub's runner image defines it, and the driver's image uses the same. */
const USER = 1001;

/** Meets the `restricted` Pod Security Standard. */
export const POD_SECURITY = {
  runAsNonRoot: true,
  runAsUser: USER,
  runAsGroup: USER,
  fsGroup: USER,
  seccompProfile: { type: 'RuntimeDefault' },
};

export const CONTAINER_SECURITY = {
  runAsNonRoot: true,
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ['ALL'] },
};

/** An emptyDir volume. */
export function scratch(name: string, sizeLimit: string) {
  return { name, emptyDir: { sizeLimit } };
}

export function resources(cpu: string, memory: string, limits: { cpu: string; memory: string }) {
  return { requests: { cpu, memory }, limits };
}

/**
 * Keeps the driver's pods off nodes that await their replacement, and off control planes, which are replaced first.
 * Required, not preferred: on such a node the run would have to stop again.
 */
export const OFF_NODES_IN_TURN = {
  nodeAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [
        {
          matchExpressions: [
            { key: AWAITS_REPLACEMENT, operator: 'DoesNotExist' },
            { key: 'node-role.kubernetes.io/control-plane', operator: 'DoesNotExist' },
          ],
        },
      ],
    },
  },
};

/** Environment of the driver in a pod. It must not replace the node that it runs on. */
export const DRIVER_ENVIRONMENT = [
  { name: 'PROX_OPS_KUBECONFIG', value: 'in-cluster' },
  { name: 'PROX_OPS_NODE_NAME', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } },
];

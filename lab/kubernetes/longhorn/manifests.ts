import type { Disk } from './disks.js';
import { INSTANCE_MANAGER, LAST_REPLICA, NAMESPACE, REBUILT_AT, type LonghornNode, type Volume } from './objects.js';

/** Selects the instance manager of a node. */
function labelsOf(node: string): Record<string, string> {
  return { 'longhorn.io/component': INSTANCE_MANAGER, 'longhorn.io/node': node };
}

/** Longhorn's own object owns the pod, so `kubectl drain` evicts it without --force. */
export function instanceManagerPod({ metadata }: LonghornNode): object {
  const node = metadata?.name ?? '';
  const owner = { kind: 'Node', name: node, uid: metadata?.uid, controller: true };
  return {
    metadata: {
      name: `${INSTANCE_MANAGER}-${node}`,
      labels: labelsOf(node),
      ownerReferences: [{ apiVersion: 'longhorn.io/v1beta2', ...owner }],
    },
    spec: {
      nodeName: node,
      automountServiceAccountToken: false,
      containers: [{ name: INSTANCE_MANAGER, image: 'docker.io/longhornio/longhorn-instance-manager:v1.10.1' }],
    },
  };
}

export function instanceManagerBudget(node: string): object {
  const selector = { matchLabels: labelsOf(node) };
  return { metadata: { name: `${INSTANCE_MANAGER}-${node}` }, spec: { minAvailable: 1, selector } };
}

/** It is empty until `rebuiltAt`. */
export function newReplica({ metadata, spec }: Volume, disk: Disk, rebuiltAt: number): object {
  const never = { healthyAt: '', lastHealthyAt: '', failedAt: '', lastFailedAt: '' };
  return {
    apiVersion: 'longhorn.io/v1beta2',
    kind: 'Replica',
    metadata: {
      generateName: `${metadata?.name}-r-`,
      namespace: NAMESPACE,
      annotations: { [REBUILT_AT]: String(rebuiltAt) },
    },
    spec: { ...never, ...disk, volumeName: metadata?.name, volumeSize: spec.size },
  };
}

/** Emulates Longhorn's webhook, which refuses to delete the last replica of a volume that still exists. */
export function lastReplicaPolicy(): object[] {
  const name = 'validator.longhorn.io';
  const header = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name } };
  const rule = { apiGroups: ['longhorn.io'], apiVersions: ['*'], operations: ['DELETE'], resources: ['replicas'] };
  const validation = {
    expression: `!has(oldObject.metadata.annotations) || !('${LAST_REPLICA}' in oldObject.metadata.annotations)`,
    message: 'the volume has no other available replica',
  };
  return [
    {
      ...header,
      kind: 'ValidatingAdmissionPolicy',
      spec: { matchConstraints: { resourceRules: [rule] }, validations: [validation] },
    },
    { ...header, kind: 'ValidatingAdmissionPolicyBinding', spec: { policyName: name, validationActions: ['Deny'] } },
  ];
}

import { named } from '@prox-ops/operations/runtime/words';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { Blocked } from '../../run/exit';
import { nodeOfResource } from '../../run/urn';
import { DATA_DISK_TYPE } from '../state/state';

/** The options that a preview shows on a node's resource, and that prox-ops has not set. Only a transform of the stack can. */
export function foreignOptionsIn({ resourcePreEvent }: EngineEvent): string[] {
  const step = resourcePreEvent?.metadata;
  if (!step?.new || nodeOfResource(step.urn, step.new.parent) === undefined) return [];
  const { protect, retainOnDelete } = step.new;
  return [
    ...(protect ? ['protect'] : []),
    ...(retainOnDelete && step.type !== DATA_DISK_TYPE ? ['retainOnDelete'] : []),
  ];
}

/** @throws Blocked if there are any: a drain is the deletion of a lifecycle step, which both options prevent. */
export function refuseForeignOptions(options: ReadonlySet<string>): void {
  if (options.size === 0) return;
  throw new Blocked(
    `A transform of your program sets ${named([...options])} on the cluster's nodes, which would stop an upgrade or skip a drain. ` +
      'Apply it only to your own resources. The Talos secrets are protected already, and data disks outlive their VMs.',
  );
}

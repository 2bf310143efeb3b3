import { resourcePolicy } from './support/define';
import { nodeNameOf } from './support/nodes';
import { VM } from './support/types';

export const nodeVmsNotProtected = resourcePolicy(
  'node-vms-without-proxmox-protection',
  'Proxmox stops a protected VM but then refuses to delete it: a replacement ends with the node down.',
  [VM],
  ({ resource, report }) => {
    if (resource.props.protection !== true) return;
    report(
      `${nodeNameOf(resource)}: A replacement would leave this node down, because Proxmox refuses to ` +
        'delete a VM with protection: true. Remove it in a separate update, before the node is replaced.',
    );
  },
);

import { DRBD } from '../config/nodes/conditions';
import { SCRATCH } from '../config/nodes/scratchDisks';
import { OWN_CODE, stackPolicy } from './support/define';
import { stackFacts } from './support/facts';
import { nodeResources, type NodeResources, vmExtensions } from './support/nodes';
import { NODE_READY } from './support/types';

export const linstorNodeDataDisk = stackPolicy(
  'linstor-node-data-disk',
  'Without an evacuation, the replicas on a data disk are lost when its VM is deleted.',
  ({ stack, unknowns, report }) => {
    if (stackFacts()?.linstor === undefined) return;
    unknowns.each(nodeResources(stack), (node) => {
      if (node.metal) return;
      const disks = node.vm?.props.disks ?? [];
      const hasDataDisk = Array.from(disks).some((disk, index) => index > 0 && !disk.serial?.startsWith(SCRATCH));
      const satellite = isSatellite(node);
      if (satellite && !hasDataDisk)
        report(
          `${node.name}: LINSTOR would have no place for replicas on this node, because it has no data disk. ` +
            `Set roles.*.dataDisk or nodes.${node.name}.hardware.dataDisk.`,
          node.vm?.resource.urn,
        );
      if (!satellite && hasDataDisk)
        report(
          `${node.name}: A replacement would not wait for the replicas on its data disk, because the program ` +
            `does not mark it with satellite: true. ${OWN_CODE}`,
          node.vm?.resource.urn,
        );
    });
  },
);

export const linstorNodeDrbd = stackPolicy(
  'linstor-node-drbd',
  'A LINSTOR satellite whose image has no DRBD never comes online, so a replaced node gets no replicas.',
  ({ stack, unknowns, report }) => {
    unknowns.each(nodeResources(stack), (node) => {
      if (!node.vm || !isSatellite(node)) return;
      const found = vmExtensions(node.vm);
      if (found?.includes(DRBD)) return;
      report(
        `${node.name}: LINSTOR would not start on this node, because its image lacks ${DRBD} (it has ` +
          `${found ? found.join(', ') || 'no extensions' : 'no schematic'}). Add it to ` +
          'prox-ops:talos.extensions.',
        node.vm.resource.urn,
      );
    });
  },
);

function isSatellite(node: NodeResources): boolean {
  const gate = node.resources.find(({ type }) => type === NODE_READY);
  const target = gate?.props.node as { satellite?: boolean } | undefined;
  return target?.satellite === true;
}

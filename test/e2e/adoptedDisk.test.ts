import { useHandmade } from '../support/handmade-lab';
import { PUBLIC_CLUSTERS } from '../support/public-clusters';
import { inLab } from '../support/public-lab';
import { testAdoptedLinstor } from './cases/adoptedLinstor';
import { testAdoptedNewForm } from './cases/adoptedNewForm';

const { linstor, dashboard } = PUBLIC_CLUSTERS;

/*
 * An adopted data disk has no holder yet, and the state lists it as a part of its VM. The plugin deletes each VM with all disks
 * that it owns. Run this suite with PROX_OPS_TEST_PLUGINS=installed, too.
 */

describe('an adopted cluster with LINSTOR', () => {
  const nodes = { c0: 'controlplane', w0: 'worker', w1: 'worker' } as const;
  testAdoptedLinstor(useHandmade(242, inLab({ ...linstor, nodes })));
});

describe('an adopted node with a data disk, in the form of Talos 1.14', () => {
  const vm = () => ({ ...dashboard.vm(), scsi1: 'local-lvm:disk-1,size=60G' });
  const shape = inLab({ ...dashboard, talos: 'v1.14.4', nodes: { cp: 'controlplane' }, vm });
  testAdoptedNewForm(useHandmade(244, shape));
});

import { dhcpLab, ownImageLab, untidyLab } from '../support/handmade';
import { useHandmade } from '../support/handmade-lab';
import { testAdoptedDhcp } from './cases/adoptedDhcp';
import { testAdoptedOwnImage } from './cases/adoptedOwnImage';
import { testAdoptedTerraform } from './cases/adoptedTerraform';
import { testInspect } from './cases/inspect';

/* Shapes that differ only in what `adopt` reads and writes are in test/extended/driver/features/adopt. */

const ceph = ['baldar', 'heimdall', 'odin', 'thor'];

describe('a cluster from Terraform, on Proxmox VE 8.4 and its Ceph', () => {
  const lab = useHandmade(131, untidyLab, { release: '8.4', ceph });
  testInspect(lab);
  testAdoptedTerraform(lab);
});

describe('a cluster with IPv6 first, an own installer and secrets in SOPS', () =>
  testAdoptedOwnImage(useHandmade(133, ownImageLab, { ceph })));

describe('a cluster with DHCP on a VLAN, from a computer that has only the token', () =>
  testAdoptedDhcp(useHandmade(132, dhcpLab)));

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isoLab } from '../support/handmade';
import { HandmadeLab } from '../support/handmade-lab';
import { installFrom } from './earlierCluster';
import { checkoutOf, RELEASES } from './releases';

/** A cluster from an ISO that release 0.8.0 has adopted. That release is still installed. */
export async function adoptedBy08(): Promise<HandmadeLab> {
  const earlier = await checkoutOf(RELEASES['0.8.0']);
  const lab = await HandmadeLab.start(142, (network) => {
    const spec = isoLab(network);
    Object.assign(spec.nodes[1]?.options ?? {}, { scsi1: 'local-lvm:10', rng0: 'source=/dev/urandom' });
    return spec;
  });
  try {
    lab.engine.environment['PROX_OPS_TOOLS_FROM_PATH'] = '1';
    installFrom(lab.engine, earlier);
    // That release refuses a VM without cloud-init.
    const policies = join(lab.engine.project, 'Pulumi.lab.policies.json');
    writeFileSync(policies, JSON.stringify({ 'address-fixed': 'advisory' }));
    await lab.adopt(0);
    await lab.proxOps(0, 'up', '--yes');
    rmSync(policies);
    return lab;
  } catch (error) {
    await lab.engine.close();
    throw error;
  }
}

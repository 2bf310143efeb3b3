import { EtcdVersions, isOlderEtcd } from '../cluster/etcdVersions.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import type { Step } from '../step/step.js';
import { tryReadEtcd } from './etcd.js';

const refusal = refusalsAbout('etcd');

/**
 * Call before a machine that has booted with a newer etcd gets its previous Talos back. An etcd that does not answer may
 * have converted its data already.
 * @throws Refusal unless the cluster still has the older version.
 */
export async function assertOlderEtcdStarts(step: Step, older: string): Promise<void> {
  const view = await tryReadEtcd(step);
  const cluster = 'waiting' in view ? undefined : new EtcdVersions(view).cluster;
  if (cluster !== undefined && !isOlderEtcd(older, cluster)) return;
  throw refusal('etcd-too-old', {
    object: 'etcd',
    message: `The node keeps the new Talos, because the previous one has etcd ${older}, and the data is of ${cluster === undefined ? 'an unknown version' : `etcd ${cluster}`}.`,
  });
}

import { runnerOf } from '../preflight/ownChange.js';
import type { NodeChange } from '../preflight/request.js';
import { fewerHostsFindings } from '../preflight/rules/storage/fewerHosts.js';
import { takeClusterSnapshot } from '../preflight/snapshot.js';
import { PreconditionFailed } from '../runtime/errors.js';
import { refuseLosses } from '../runtime/findings/loss.js';
import type { Step } from '../step/step.js';
import { stepKeepsDisk } from '../storageSteps/stepFate.js';
import { storageIn } from '../storageSteps/stepStorage.js';
import { readNodeHosts } from '../vm/nodeHosts.js';
import type { ClusterView } from '../cluster/view.js';

/**
 * Only for a direct `pulumi up`. A run has judged all its changes together, and two nodes that swap their hosts share one in
 * between. @throws PreconditionFailed if all copies of a volume would be on one host after this change.
 */
export async function refuseCopiesOnOneHost(step: Step, { view }: { view: ClusterView }): Promise<void> {
  const { session, node, settings, ctx, inputs } = step;
  const { successor = node } = ctx;
  if (!runnerOf(step).isDirect) return;
  const volumes = (await storageIn(step, view)).systems.flatMap((system) => system.volumes?.() ?? []);
  if (!volumes.some(({ copies }) => copies.length > 1 && copies.some((copy) => copy.node === node.name))) return;
  const snapshot = await takeClusterSnapshot(view, settings, ctx.clock.now());
  if ('trouble' in snapshot.kubernetes)
    throw new PreconditionFailed({
      message: `The copies of volumes could not be read: ${snapshot.kubernetes.trouble}`,
    });
  const names = snapshot.kubernetes.value.nodes.map(({ metadata }) => metadata.name);
  const before = inputs.access.proxmoxEndpoint === '' ? new Map() : await readNodeHosts(session, names);
  const after = new Map(before);
  if (successor) after.set(node.name, { host: successor.host });
  const change: NodeChange = {
    ...node,
    action: successor ? 'replace' : 'remove',
    ...(stepKeepsDisk(step) && { dataDisk: { custody: 'held', change: 'replace' } }),
    ...(settings.alwaysEvacuate && { alwaysEvacuates: true }),
    hardware: { cores: 0, memory: 0, disks: [], bridges: [] },
    pci: [],
  };
  refuseLosses(fewerHostsFindings([change], snapshot, { before, after }), settings);
}

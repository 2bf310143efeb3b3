import { drainWarnings } from '@prox-ops/operations/preflight/drainWarnings';
import { quorumFindings } from '@prox-ops/operations/preflight/etcd';
import { drainOf } from '@prox-ops/operations/preflight/pods';
import type { NodeChange } from '@prox-ops/operations/preflight/request';
import { takeSnapshot } from '@prox-ops/operations/preflight/snapshot';
import { valueOf } from '@prox-ops/operations/runtime/read';
import { versionFindings } from '@prox-ops/operations/preflight/versions';
import { Scene } from '@prox-ops/operations/scheduler/scene';
import { clusterPorts } from '../../engine/ports';
import type { ChangeOptions } from '../common/update';
import { nodeInputs } from './runningNode';
import { preflightEvent } from '../../run/publishedFindings';

/**
 * Says what is down or lost while a node is away, for a command that shows no plan. Call it before the question. It refuses
 * nothing: the node's first step does that, also if the cluster cannot be read.
 */
export async function announceDrain(
  { stack, log }: ChangeOptions,
  change: Pick<NodeChange, 'name' | 'action' | 'release'>,
): Promise<void> {
  const { name, action } = change;
  const { node, access, settings } = (await nodeInputs(stack, name)).inputs;
  const { deps, clock } = clusterPorts(stack);
  const snapshot = await takeSnapshot(await deps.connect(access, clock), settings, access.controlPlanes, clock.now());
  const [state, etcd] = [valueOf(snapshot.kubernetes), valueOf(snapshot.etcd)];
  if (!state) return;
  const drains = [drainOf(name, new Scene(state), settings, state.controllers)];
  const warnings = [
    ...versionFindings([{ ...change, role: node.role }], state),
    ...drainWarnings(drains, state),
    ...(etcd ? quorumFindings(etcd, [{ ...node, action }], { isDirect: false, temporaryHost: undefined }) : []),
  ].filter(({ severity }) => severity === 'warning');
  if (warnings.length > 0) log.emit(preflightEvent(warnings));
}

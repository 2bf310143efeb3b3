import assert from 'node:assert/strict';
import { localVolume, longhorn, longhornVolume } from './disk-storage';
import { cordoned, editStack, setKey, talosVersions } from './engine-cluster';
import type { EngineLab } from './engine-lab';
import { assertInvariants } from './invariants';
import { useCluster } from './lab-suite';

const WORKERS = ['k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const NEW = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };

/** One control plane and three workers with data disks. Slot b has a release that no node runs yet. */
export function useDataCluster(base: number): EngineLab {
  const rollout = { nodeReadyTimeout: 60, rollback: 'manual', strategy: 'replace' };
  const nodes = ['k8s-ctrl-1', ...WORKERS];
  return useCluster({ base, nodes, rollout }, (engine) => setKey(engine, 'releases.b', NEW));
}

/** Plans the release of slot b for the node. @returns a function that takes this back. */
export function planNewRelease(engine: EngineLab, node: string): () => void {
  editStack(engine, (document, nodes) => document.setIn([...nodes, node, 'release'], 'b'));
  return () => editStack(engine, (document, nodes) => document.deleteIn([...nodes, node, 'release']));
}

/** Creates default/photos on a local path, and default/pvc-single with one replica in Longhorn. */
export async function placeLastCopies(engine: EngineLab, node: string): Promise<void> {
  await longhorn(engine, WORKERS);
  await localVolume(engine, 'photos', node);
  await longhornVolume(engine, 'pvc-single', [node]);
}

/** Rolls the node, and asserts that it is back in service with the release of slot b. */
export async function finishes(engine: EngineLab, node: string): Promise<void> {
  const roll = await engine.proxOps('roll', '--yes', '--nodes', node);
  assert.equal(roll.code, 0, roll.output);
  assert.deepEqual([talosVersions(engine)[node], await cordoned(engine, node)], [NEW.talos, false]);
  await assertInvariants(engine);
}

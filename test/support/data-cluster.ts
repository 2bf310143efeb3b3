import assert from 'node:assert/strict';
import { localVolume, longhorn, longhornVolume } from './disk-storage';
import { cordoned, editStack, talosVersions } from './engine-cluster';
import { EngineLab } from './engine-lab';
import { assertInvariants } from './invariants';

const WORKERS = ['k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const NEW = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };

/** Builds one control plane and three workers with data disks. Slot b has a release that no node runs yet. */
export async function dataCluster(base: number): Promise<EngineLab> {
  const rollout = { healthPasses: 1, nodeReadyTimeout: 60, rollback: 'manual', strategy: 'replace' };
  const engine = await EngineLab.start({ base, nodes: ['k8s-ctrl-1', ...WORKERS], rollout });
  try {
    editStack(engine, (document) => document.setIn(['config', 'prox-ops:releases', 'b'], document.createNode(NEW)));
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
    return engine;
  } catch (error) {
    await engine.close();
    throw error;
  }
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

export async function pulumiSucceeds(engine: EngineLab, ...args: string[]): Promise<void> {
  const { code, output } = await engine.pulumi(args);
  assert.equal(code, 0, output);
}

/** Rolls the node, and asserts that it is back in service with the release of slot b. */
export async function finishes(engine: EngineLab, node: string): Promise<void> {
  const roll = await engine.proxOps('roll', '--yes', '--nodes', node);
  assert.equal(roll.code, 0, roll.output);
  assert.deepEqual([talosVersions(engine)[node], await cordoned(engine, node)], [NEW.talos, false]);
  await assertInvariants(engine);
}

import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { type Phase, PHASES } from '../../driver/run/phases';
import { generations, providerHosts, release, rollAt, talosVersions } from './engine-cluster';
import type { EngineLab, Finished } from './engine-lab';
import { assertInvariants } from './invariants';
import { useCluster } from './lab-suite';
import { rawStack } from './stack-files';

const RELEASES = ['v1.12.4', 'v1.12.5'] as const;
const ONLY_CONTROL_PLANES: readonly Phase[] = ['etcd leave', 'etcd join'];

/** The control plane and the worker that the tests replace. */
export const SUBJECTS = ['k8s-ctrl-2', 'k8s-work-2'];

/** The phases of a node's replacement. */
export function phasesOf(node: string): Phase[] {
  return PHASES.filter((phase) => node.startsWith('k8s-ctrl') || !ONLY_CONTROL_PLANES.includes(phase));
}

/**
 * A cluster for tests that disturb replacements. Its two release slots are both set and every node runs one of them, so each
 * node can always be replaced with the other release and rolled back.
 */
export class RolloutCluster {
  readonly engine: EngineLab;

  /** Call it in a suite, whose hooks then build and end the cluster. */
  constructor(base: number) {
    const nodes = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
    // A patch release would be an upgrade in place without the strategy.
    const rollout = { strategy: 'replace', lockTimeout: 1 };
    this.engine = useCluster({ base, nodes, rollout }, (engine) => release(engine, RELEASES[0]));
  }

  /** Activates the release that none of these nodes runs. */
  async releaseFor(...nodes: string[]): Promise<string> {
    const running: (string | undefined)[] = nodes.map((node) => talosVersions(this.engine)[node]);
    const target = RELEASES.find((one) => !running.includes(one));
    assert.ok(target, `${nodes.join(', ')} run ${running.join(', ')}`);
    if (activeRelease(this.engine) !== target) await release(this.engine, target);
    return target;
  }

  /**
   * Replaces a node and calls `disturb` when the phase begins. After the run, calls `repair` and asserts that a second
   * run finishes the replacement without violating an invariant.
   */
  async disturbAt(
    node: string,
    phase: Phase,
    disturb: (driver: ChildProcess) => void,
    { flags = [] as string[], repair = (): unknown => undefined } = {},
  ): Promise<Finished> {
    const { engine } = this;
    const target = await this.releaseFor(node);
    const before = generations(engine);
    const { driver, finished } = await rollAt(engine, node, phase, ...flags);
    disturb(driver);
    const first = await finished;
    await repair();
    const again = await engine.proxOps('roll', '--yes', '--nodes', node);
    assert.equal(again.code, 0, `${first.output}\n--- run again:\n${again.output}`);
    assert.notEqual(generations(engine)[node], before[node], `${node} was not replaced`);
    assert.equal(talosVersions(engine)[node], target);
    await assertInvariants(engine);
    assert.deepEqual(providerHosts(engine), [], 'provider hosts outlived their engine');
    return first;
  }
}

function activeRelease({ stackFile }: EngineLab): string | undefined {
  const { releases } = rawStack(stackFile) as {
    releases: { active: 'a' | 'b' } & Record<'a' | 'b', { talos: string }>;
  };
  return releases[releases.active].talos;
}

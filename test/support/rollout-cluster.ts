import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { PHASES, type Phase } from '../../driver/run/phases';
import { generations, providerHosts, release, rollAt, talosVersions } from './engine-cluster';
import { EngineLab, type Finished } from './engine-lab';
import { rawStack } from './stack-files';
import { assertInvariants } from './invariants';

const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const RELEASES = ['v1.12.4', 'v1.12.5'] as const;
/** A patch release would be an upgrade in place without the strategy. */
const ROLLOUT = { healthPasses: 1, strategy: 'replace' };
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
  private constructor(readonly engine: EngineLab) {}

  static async start(
    base: number,
    rollout: Record<string, unknown> = {},
    linstor: Record<string, unknown> = {},
  ): Promise<RolloutCluster> {
    const engine = await EngineLab.start({ base, nodes: NODES, rollout: { ...ROLLOUT, ...rollout }, linstor });
    try {
      await release(engine, RELEASES[0]);
      const up = await engine.proxOps('up');
      assert.equal(up.code, 0, up.output);
      await engine.lab.armed();
      return new RolloutCluster(engine);
    } catch (error) {
      // Otherwise mocha would never end.
      await engine.close();
      throw error;
    }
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
    repair: () => void | Promise<void> = () => undefined,
  ): Promise<Finished> {
    const { engine } = this;
    const target = await this.releaseFor(node);
    const before = generations(engine);
    const { driver, finished } = await rollAt(engine, node, phase);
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

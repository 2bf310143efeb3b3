import assert from 'node:assert/strict';
import type { EngineLab } from './engine-lab';
import { skipPolicies } from './skipPolicies';

/** A roll without the policies, which take a third of its time. Use it where another run checks the same kind of change. */
export const QUICK_ROLL = ['roll', '--yes', ...skipPolicies('other runs of this suite check them')];

/** Flags for a roll that is meant to fail. These timeouts are short, but long enough for a busy machine. */
export const SHORT_TIMEOUTS = Object.entries({
  drainTimeout: 15,
  drainAttempts: 1,
  nodeReadyTimeout: 60,
  etcdTimeout: 30,
  healthTimeout: 30,
  healthTries: 1,
  healthCheckTimeout: 15,
  maxRemediations: 1,
}).flatMap(([key, value]) => ['--set', `rollout.${key}=${value}`]);

/** The flags with which a direct `pulumi` replaces the VM of a node. */
export async function replacingVmOf(engine: EngineLab, node: string): Promise<string[]> {
  const { deployment } = JSON.parse(await engine.pulumiSucceeds('stack', 'export'));
  const urns: string[] = deployment.resources.map(({ urn }: { urn: string }) => urn);
  return ['--replace', urns.find((urn) => urn.endsWith(`VmLegacy::${node}-vm`)) ?? assert.fail(`${node} has no VM`)];
}

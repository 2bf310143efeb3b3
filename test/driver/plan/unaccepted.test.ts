import assert from 'node:assert/strict';
import { TalosError, type Talos } from '@prox-ops/operations/clients/talos';
import { CONFIGURATION_TYPE, type StackState } from '../../../driver/engine/state/state';
import { askBeforeDeletion } from '../../../driver/plan/rules/unaccepted';

const MAIN = 'machine: { type: worker }\n';
const BEACON = `${MAIN}---\nkind: BeaconConfig\ninterval: 5m\n`;
const REFUSAL = new TalosError('other', 'rpc error: code = InvalidArgument desc = "BeaconConfig": not registered');
const SILENCE = new TalosError('unreachable', 'no answer');

/** Replaces the workers a and b with Talos `to`. @param runs by node. @returns the findings, and the nodes that were asked. */
async function replacing(
  to: string,
  runs: Record<string, string>,
  answers: Record<string, Error> = {},
  applied = MAIN,
) {
  const asked: string[] = [];
  const applyConfiguration = (address: string, _: string, mode: string) => {
    assert.equal(mode, 'dry-run');
    asked.push(address);
    return answers[address] ? Promise.reject(answers[address]) : Promise.resolve();
  };
  const stored = { machineConfigurationInput: applied };
  const systemUuid = (address: string) => Promise.resolve(address);
  const state = {
    ofNode: () => [{ type: CONFIGURATION_TYPE, inputs: stored, outputs: stored }],
    joinedNodes: () => Object.keys(runs).map((name) => ({ name, address: name, uuid: name, role: 'worker' })),
    releaseOf: (node: string) => ({ talos: runs[node] }),
  } as unknown as StackState;
  const nodes = ['a', 'b'].map((name) => ({ name, role: 'worker' as const, to }));
  const findings = await askBeforeDeletion({ applyConfiguration, systemUuid } as Talos, state, nodes, () =>
    Promise.resolve(BEACON),
  );
  return { asked, found: findings.map(({ severity, code, object }) => `${severity} ${code} ${object}`), findings };
}

describe('a new VM whose configuration talosctl cannot validate', () => {
  const both = (talos: string) => ({ a: talos, b: talos });
  const UNACCEPTED = ['warning configuration-unaccepted a and b'];

  it('needs no word if a node accepts the configuration, or runs its new settings already', async () => {
    assert.deepEqual(await replacing('v1.15.0', both('v1.14.8')), { asked: ['a', 'b'], found: [], findings: [] });
    assert.deepEqual((await replacing('v1.15.0', both('v1.14.8'), {}, BEACON)).asked, []);
    assert.deepEqual((await replacing('v1.14.8', both('v1.14.8'), { a: SILENCE })).found, []);
  });

  it('is named once in the plan if no node can read it, or none answers', async () => {
    const { asked, found, findings } = await replacing('v1.14.8', both('v1.13.9'));
    assert.deepEqual([asked, found], [[], UNACCEPTED]);
    assert.match(
      findings[0]?.message ?? '',
      /^No Talos has accepted BeaconConfig for a and b, .* its VM is deleted first\.$/,
    );
    assert.deepEqual((await replacing('v1.14.8', both('v1.14.8'), { a: SILENCE, b: SILENCE })).found, UNACCEPTED);
  });

  it('needs no word if only an older Talos refuses what talosctl has validated for its own release', async () => {
    assert.deepEqual((await replacing('v1.15.0', both('v1.14.8'), { a: REFUSAL, b: REFUSAL })).found, []);
  });

  it('does not count what only a newer Talos has accepted', async () => {
    assert.deepEqual((await replacing('v1.14.8', both('v1.15.0'), {}, BEACON)).found, UNACCEPTED);
  });

  it('is blocked if a node with that Talos refuses it', async () => {
    const { asked, found } = await replacing('v1.15.0', { ...both('v1.14.8'), c: 'v1.15.1' }, { c: REFUSAL });
    assert.deepEqual(asked, ['c', 'c']);
    assert.deepEqual(found, ['blocker configuration-refused a', 'blocker configuration-refused b']);
  });
});

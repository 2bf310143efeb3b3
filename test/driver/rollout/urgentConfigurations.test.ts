import assert from 'node:assert/strict';
import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import type { ResourceChange } from '../../../driver/engine/pulumi/changes';
import { CONFIGURATION_TYPE } from '../../../driver/engine/state/state';
import { urgentConfigurations } from '../../../driver/rollout/cluster/urgentConfigurations';
import { linstorReport } from '@prox-ops/operations/systems/linstor/api';

const change = (node: string, type = CONFIGURATION_TYPE): ResourceChange => ({
  urn: '',
  name: '',
  type,
  ops: ['update'],
  node,
});
const plan = { remaining: [change('w1'), change('w2'), change('w3'), change('w3', 'other')] };
const node = (name: string, status = 'True') => ({
  metadata: { name },
  status: { conditions: [{ type: 'Ready', status }] },
});

function urgent(
  state: { ready?: string; satellite?: string; lease?: object },
  nodes?: string[],
): (string | undefined)[] {
  const { ready, satellite = 'ONLINE', lease } = state;
  const snapshot = {
    kubernetes: { value: { nodes: [node('w1'), node('w2', ready), node('w3')], lease: lease as RolloutLease } },
    storageApis: [
      linstorReport({
        value: {
          nodes: [{ name: 'W3', type: 'SATELLITE', connection_status: satellite }],
          resources: [],
          snapshots: [],
        },
      }),
    ],
  };
  const log = { progress: () => undefined };
  return urgentConfigurations(plan, { snapshot } as never, { stack: {}, log } as never, {
    ...(nodes && { nodes }),
  }).map((found) => found.node);
}

describe('new machine configurations that are applied before a node is replaced', () => {
  it('are not those of healthy nodes, so that a mistake reaches one node first', () =>
    assert.deepEqual(urgent({}), []));

  it('are those of nodes that are not Ready or whose LINSTOR satellite is offline', () => {
    assert.deepEqual(urgent({ ready: 'Unknown' }), ['w2']);
    assert.deepEqual(urgent({ satellite: 'OFFLINE' }), ['w3']);
  });

  it('are only those of the nodes that the user has chosen', () => {
    assert.deepEqual(urgent({ ready: 'False', satellite: 'OFFLINE' }, ['w3']), ['w3']);
  });

  it('are those of nodes in progress, but none while another run is active', () => {
    const lease = { holder: 'someone', inProgress: [{ node: 'w1' }], seconds: 60 };
    assert.deepEqual(urgent({ lease: { ...lease, renewedAt: 0 } }), ['w1']);
    assert.deepEqual(urgent({ ready: 'False', lease: { ...lease, renewedAt: Date.now() } }), []);
  });
});

import assert from 'node:assert/strict';
import { FORMAT_1_NAMES } from '../../operations/src/migrations/events';
import { REPOSITORY } from '../support/stack-files';
import { REQUIRES } from './surface/signatures';
import { isFrozen, listed, surfaceOf } from './surface/surface';

const variables = (names: string) => names.split(' ').map((name) => `variable PROX_OPS_${name}`);

const WITHDRAWN = [
  // Unsafe (docs/updating.md): left in a shell, they switched guards off.
  ...variables('ADOPTING BATCH BEFORE_KUBERNETES IMPORT_SECRETS KUBELETS_KEPT ONLY_NODES PLAN PUT_BACK'),
  ...variables('RELEASE_OVERRIDES RUN_ID RUN_SETTINGS SETTINGS TOGETHER UPGRADED_IN_PLACE'),
  ...['BATCH_NODES', 'RUN_SETTINGS', 'TOGETHER'].map((name) => `export @prox-ops/operations ${name}`),
  // PROX_OPS_DEBUG=1 prints a stack trace.
  ...variables('SOURCE_MAPS'),
  // rollout.expendableVolumes names each emptyDir whose data may be lost. A stack file with this key still opens.
  'key stack .config.prox-ops:rollout.deleteEmptyDirData',
  'returns @prox-ops/operations stepSettings().deleteEmptyDirData: boolean',
  ...['judgePod', 'readCluster', 'sortPods'].map(
    (name) => `takes @prox-ops/operations ${name}(2).deleteEmptyDirData: boolean`,
  ),
];

/** The entry as it is printed with PROX_OPS_FORMAT=1. */
function inFormat1(entry: string): string {
  return entry.replace(
    /(?<=^(?:event|json report) .*\.(phase|outcome)(?: = |s\.)).*/,
    (name, field: 'phase' | 'outcome') => FORMAT_1_NAMES[field].get(name) ?? name,
  );
}

describe('the public surface', () => {
  let present: Set<string>;

  before(() => {
    present = new Set([...surfaceOf(REPOSITORY)].flatMap((entry) => [entry, inFormat1(entry)]));
  });

  it('has no new name in the index of operations', () => {
    const released = listed();
    assert.deepEqual(
      [...present].filter((entry) => isFrozen(entry) && !released.includes(entry)),
      [],
    );
  });

  it('has everything that a release has offered', () => {
    assert.deepEqual(
      listed().filter((entry) => !present.has(entry) && !entry.startsWith(REQUIRES)),
      WITHDRAWN.sort(),
    );
  });

  it('requires no further parameter or field from the callers of a released function', () => {
    const released = new Set(listed());
    const isReleased = (entry: string): boolean => {
      const [, name, parameter, field] = /^requires (.+?)(\(\d+\))(\..+)?$/.exec(entry) ?? [];
      const owners = field ? [`takes ${name}${parameter}: object`] : [`export ${name}`, `member ${name}`];
      return owners.some((owner) => released.has(owner));
    };
    assert.deepEqual(
      [...present].filter((entry) => entry.startsWith(REQUIRES) && !released.has(entry) && isReleased(entry)),
      [],
    );
  });

  it('prints no field in JSON that is missing from the list (npm run surface adds it)', () => {
    const released = new Set(listed());
    assert.deepEqual(
      [...present].filter((entry) => /^(json|event) /.test(entry) && !entry.includes(' = ') && !released.has(entry)),
      [],
    );
  });
});

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { clusterVms } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { assertNoSecretIn } from '../../support/rebuilding';
import { resourcesOf } from '../../support/state-secrets';

/** Needs a healthy cluster whose only node on thor is k8s-work-1. Leaves nothing but the Talos secrets. */
export function testFinalDestroy(engine: EngineLab, nodes: string[]): void {
  const machines = (): string[] => clusterVms(engine).map(({ name }) => name);

  describe('is destroyed for good', () => {
    it('skips the VM on an offline host, and destroys it once the host answers', async () => {
      await assertInvariants(engine);
      engine.lab.monitor.disarm();
      const { faults } = engine.lab;
      faults.set('host-offline', 'thor');
      const first = await engine.proxOps('destroy', '--yes');
      assert.equal(first.code, 4, first.output);
      assert.match(first.output, /k8s-work-1-vm.*thor/);
      assert.match(first.output, /snapshot was saved and verified: /);
      assert.deepEqual(
        machines().filter((name) => nodes.includes(name)),
        ['k8s-work-1'],
      );
      faults.clear();
      const second = await engine.proxOps('destroy', '--yes');
      assert.equal(second.code, 0, second.output);
      assert.match(second.output, /will use the earlier snapshot/);
      assert.deepEqual(machines(), []);
    });

    it('gets only its secrets back from a whole copy, and protects them', async () => {
      const copy = join(engine.project, 'kept.yaml');
      await engine.exits(0, 'secrets', 'export', copy);
      const lost = await engine.proxOpsWith(
        { TALOS_DESTROY_SECRETS: '1' },
        'destroy',
        '--yes',
        '--lose-secrets',
        'prox-ops',
      );
      assert.equal(lost.code, 0, lost.output);
      const none = await engine.proxOps('rebuild', '--yes');
      assert.equal(none.code, 2, none.output);
      assert.match(none.output, /Talos secrets/);
      const cut = join(engine.project, 'cut.yaml');
      writeFileSync(cut, readFileSync(copy, 'utf8').slice(0, 200));
      await engine.exits(2, 'secrets', 'import', cut);
      assertNoSecretIn(await engine.exits(0, 'secrets', 'import', copy), copy);
      await engine.exits(0, 'secrets', 'import', copy);
      await engine.exits(0, 'secrets', 'check', copy);
      const kept = resourcesOf(await engine.pulumiSucceeds('stack', 'export')).filter(({ protect }) => protect);
      assert.deepEqual([kept.map(({ type }) => type), machines()], [['talos:machine/secrets:Secrets'], []]);
    });
  });
}

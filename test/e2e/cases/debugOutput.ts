import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EngineLab } from '../../support/engine-lab';

/** The private keys, tokens and other secrets below a value of an exported state. Certificates are public. */
function secretsIn(value: unknown, name = ''): string[] {
  if (typeof value !== 'object' || value === null)
    return typeof value === 'string' && /(key|token|secret)$/i.test(name) ? [value] : [];
  if ('plaintext' in value) return secretsIn(JSON.parse(String(value.plaintext)), name);
  return Object.entries(value).flatMap(([key, inner]) => secretsIn(inner, key));
}

/** For a cluster that is built. */
export function testDebugOutput(engine: EngineLab): void {
  describe('pulumi preview --debug', () => {
    it("prints none of the cluster's keys, and has none in its events", async () => {
      const { deployment } = JSON.parse(await engine.pulumiSucceeds('stack', 'export', '--show-secrets'));
      const { outputs } = deployment.resources.find(({ type }: { type: string }) => type.endsWith('/secrets:Secrets'));
      const secrets = secretsIn(outputs);
      assert.ok(secrets.length >= 8, `only ${secrets.length} secrets in the state`);

      const log = join(engine.project, '../debug-events.json');
      const args = ['preview', '--debug', '--event-log', log];
      const { code, output } = await engine.pulumi(args, { PULUMI_DEBUG_COMMANDS: 'true' });
      assert.equal(code, 0, output);
      // The call that renders the talosconfig gets its key, and returns it.
      assert.match(output, /Invoke RPC finished: tok=talos:client\/getConfiguration/);
      const printed = output + readFileSync(log, 'utf8');
      assert.equal(secrets.filter((secret) => printed.includes(secret)).length, 0);
      assert.ok(!printed.includes('PRIVATE KEY'));
    });
  });
}

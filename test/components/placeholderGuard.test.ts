import assert from 'node:assert/strict';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import * as pulumi from '@pulumi/pulumi';
import { stringify } from 'yaml';
import { awaitOutput } from '../../components/lifecycle/hooks';
import { placeholderRefusal, withoutNewPlaceholders } from '../../components/placeholderGuard';
import { planCluster } from '../../config/plan';
import { validate } from '../../config/validate';
import { twoHosts } from '../support/two-hosts';

const login = (password: string) => ({ machine: { registries: { config: { 'a.example': { auth: { password } } } } } });
const [WRONG, RIGHT] = [stringify(login('${PASSWORD}')), stringify(login('correct horse'))];

describe('a placeholder as a secret, in a direct pulumi up', () => {
  it('is refused for a new machine, and for one that has another secret', () => {
    for (const running of ['', RIGHT])
      assert.match(placeholderRefusal('w1', running, WRONG) ?? '', /^w1 would use .*auth\.password as the secret/);
    assert.equal(placeholderRefusal('w1', WRONG, RIGHT), undefined);
  });

  it('stays on the machine that runs it, and no machine is asked without one', async () => {
    const asked: string[] = [];
    const original = Object.getOwnPropertyDescriptor(TalosCli.prototype, 'machineConfiguration')!;
    TalosCli.prototype.machineConfiguration = (address) => (asked.push(address), Promise.resolve(WRONG));
    try {
      for (const password of ['${PASSWORD}', 'correct horse']) {
        const config = validate(twoHosts({ 'talos.patches.cluster': [login(password)] }));
        const [text, node] = [stringify(login(password)), planCluster(config).first];
        const guarded = withoutNewPlaceholders(config, node, pulumi.output(text), pulumi.output('context: test'));
        assert.deepEqual([await awaitOutput(guarded), asked], [text, [node.address]]);
      }
    } finally {
      Object.defineProperty(TalosCli.prototype, 'machineConfiguration', original);
    }
  });
});

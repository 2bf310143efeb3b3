import assert from 'node:assert/strict';
import { Findings, policyWarnings } from '../../../../driver/features/adopt/findings';
import { adoptionText } from '../../../../driver/features/adopt/view';

describe('what adopt prints', () => {
  const textFor = (hasVms: boolean): string => {
    const change = { node: 'nuc', of: 'configuration', setting: 'machine.time.servers', next: '[a]' } as const;
    const differences = [{ ...change, live: undefined, vanishes: false, isIntended: true, toKeep: undefined }];
    const adoption = { findings: new Findings(), nodes: ['nuc'], differences, hasVms };
    return adoptionText({ stackFile: 'Pulumi.home.yaml' }, adoption, ['Pulumi.home.yaml']);
  };

  it('speaks of templates only if a node has a VM', () => {
    assert.match(textFor(true), /VM templates.*: npx prox-ops up\n$/);
    assert.match(textFor(false), /^1 node can be adopted[^]*machine\.time\.servers[^]*: npx prox-ops up\n$/);
    assert.doesNotMatch(textFor(false), /template|replace|VM/);
  });

  it('warns once for each policy that will refuse the cluster, and says how to accept it', () => {
    const violations = ['baldar', 'odin'].map((host) => ({ policy: 'host-memory', message: `${host} is full.` }));
    const [warning, ...others] = policyWarnings(violations, 'home');
    assert.deepEqual([warning?.what, others], ['policy host-memory', []]);
    assert.match(warning!.message, /baldar is full\. odin is full\..*Pulumi\.home\.policies\.json/);
    assert.ok(warning!.message.endsWith('`{ "host-memory": "advisory" }`'));
  });
});

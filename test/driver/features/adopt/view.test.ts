import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Findings } from '../../../../driver/features/adopt/findings';
import { policyWarnings } from '../../../../driver/features/adopt/policyWarnings';
import { adoptionText } from '../../../../driver/features/adopt/view';
import { REPOSITORY } from '../../../support/stack-files';
import { configIn } from '../../../support/typed-stacks';

const production = () => configIn(readFileSync(join(REPOSITORY, 'Pulumi.prod.yaml'), 'utf8'));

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

  it('warns that a policy will refuse two control planes on one host, and says how to accept them', () => {
    const config = production();
    assert.deepEqual(policyWarnings(config, 'home'), []);
    config.nodes['k8s-ctrl-2']!.host = 'baldar';
    const [warning, ...others] = policyWarnings(config, 'home');
    assert.deepEqual([warning?.what, others], ['policy control-planes-on-different-hosts', []]);
    assert.match(warning!.message, /k8s-ctrl-1 and k8s-ctrl-2 .*baldar.*Pulumi\.home\.policies\.json/);
    assert.ok(warning!.message.endsWith('`{ "control-planes-on-different-hosts": "advisory" }`'));
  });

  it('warns of a host with more memory or cores in VMs than the policies allow', () => {
    const config = production();
    Object.assign(config.proxmox.hosts[0]!, { memory: 8192, cores: 2 });
    const policies = policyWarnings(config, 'home').map(({ what }) => what);
    assert.deepEqual(policies, ['policy host-memory', 'policy host-cpu']);
  });
});

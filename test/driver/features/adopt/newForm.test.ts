import assert from 'node:assert/strict';
import { inspect } from '../../../../config/validate';
import { Findings } from '../../../../driver/features/adopt/findings';
import { checkForm } from '../../../../driver/features/adopt/newForm';
import { twoHosts } from '../../../support/two-hosts';

const documents = (...kinds: string[]) => kinds.map((kind) => ({ apiVersion: 'v1alpha1', kind }));

describe('the form of the machine configuration that Talos 1.14 introduces', () => {
  it('is named as the reason why a cluster cannot be adopted', () => {
    const findings = new Findings();
    const old = { name: 'old', documents: [{ machine: {} }, ...documents('HostnameConfig', 'KubeSpanConfig')] };
    checkForm([old], findings);
    assert.equal(findings.problems.length, 0);
    checkForm([old, { name: 'new', documents: documents('DiscoveryIdentityConfig', 'KubeletConfig') }], findings);
    assert.match(
      findings.problems.join(),
      /^prox-ops cannot adopt new yet.*1\.14.*DiscoveryIdentityConfig, KubeletConfig/,
    );
  });

  it('is refused in a patch, with what to write instead', () => {
    const { problems } = inspect(twoHosts({ 'nodes.work-1.patches': documents('KubeSpanConfig', 'SysctlConfig') }));
    assert.deepEqual(
      problems.map(({ path }) => path),
      ['nodes.work-1.patches.1'],
    );
    assert.match(problems[0]?.message ?? '', /SysctlConfig yet, which is new in Talos 1\.14.*manual of Talos 1\.13/);
  });
});

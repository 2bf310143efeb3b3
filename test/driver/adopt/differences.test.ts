import assert from 'node:assert/strict';
import { configurationDifferences, vmDifferences } from '../../../driver/adopt/differences';
import { differencesTable, grouped } from '../../../driver/adopt/findings';

describe('adopt: differences between the cluster and the stack file', () => {
  it('shows only the properties of a VM that would change, and whether that restarts the VM', () => {
    const live = { memory: { dedicated: 65_536, floating: 0, shared: 0 } };
    const wanted = { memory: { __defaults: [], dedicated: 32_768, floating: 0 } };
    const [finding] = vmDifferences('w1', 'adopted.nodes.w1', ['memory'], live, wanted);
    assert.equal(finding?.live, '{"dedicated":65536}');
    assert.equal(finding?.program, '{"dedicated":32768}');
    assert.match(finding?.settle ?? '', /remove memory from adopted\.nodes\.w1\.keep, which restarts the VM/);
  });

  it('hides secrets in machine configurations', () => {
    const live = 'machine:\n  token: live-secret\n  sysctls: {a: "1"}\n';
    const wanted = 'machine:\n  token: other-secret\n  sysctls: {}\n';
    const findings = configurationDifferences('w1', live, wanted);
    assert.deepEqual(
      findings.map(({ what }) => what),
      ['w1 machine configuration machine.sysctls.a', 'w1 machine configuration machine.token'],
    );
    assert.doesNotMatch(JSON.stringify(findings), /live-secret|other-secret/);
  });

  it('treats an empty object or list like a missing one', () => {
    assert.deepEqual(configurationDifferences('w1', 'machine: {sysctls: {}, files: []}\n', 'machine: {}\n'), []);
  });

  it('shows the same difference of several nodes in one row', () => {
    const of = (name: string) =>
      vmDifferences(name, `adopted.nodes.${name}`, ['bios'], { bios: 'ovmf' }, { bios: 'seabios' });
    const rows = grouped([...of('w1'), ...of('w2')]);
    assert.deepEqual(
      rows.map(({ what }) => what),
      ['bios of w1, w2'],
    );
    assert.match(differencesTable(rows), /ovmf\s+│ seabios/);
  });
});

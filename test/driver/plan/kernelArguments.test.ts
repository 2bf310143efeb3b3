import assert from 'node:assert/strict';
import { planCluster } from '../../../config/plan';
import { validate } from '../../../config/validate';
import type { Sides } from '../../../driver/plan/drift/sides';
import { ignoredArguments, missingArguments } from '../../../driver/plan/machines/kernelArguments';
import { smallStack } from '../../support/small-stack';

function machine(wantedArguments: string[], commandLine: string, release = 'v1.13.0', bootedWithUKI = false) {
  const config = validate(smallStack({ talos: { kernelArgs: { standard: wantedArguments } } }));
  const [wanted] = planCluster(config).nodes;
  const sides = { wanted, recorded: { node: wanted }, live: { talos: release } } as unknown as Sides;
  const talos = { readFile: () => Promise.resolve(commandLine), specs: () => Promise.resolve([{ bootedWithUKI }]) };
  const names = (found: { message: string }[]) => found.map(({ message }) => message.replace(/.*: /, '')).join();
  return {
    missing: async () => names(await missingArguments(config, talos, sides)),
    ignored: async (install = {}) => {
      const upgrade = { configuration: JSON.stringify({ machine: { install } }), imageHas: wantedArguments };
      return names(await ignoredArguments({ config, talos }, sides, upgrade));
    },
  };
}

describe('the kernel arguments of a node', () => {
  it('are compared with its command line, and their values are not shown', async () => {
    assert.equal(await machine(['a=1 b=', 'token=secret'], 'pti=on a=1 b token=other\n').missing(), 'token.');
    assert.equal(await machine(['-selinux', '-pti=off'], 'pti=on selinux=1').missing(), '-selinux.');
    assert.equal(
      await machine(['-console', 'console=ttyS1', '-net.ifnames'], 'console=ttyS1 net.ifnames=0').missing(),
      '',
    );
  });

  it('do not differ in a container, which has no command line', async () => {
    assert.equal(await machine(['iommu=pt'], '').missing(), '');
  });

  it('block an upgrade in place only if that would lose one', async () => {
    const has = ['iommu=pt', 'talos.auditd.disabled=1'];
    assert.equal(await machine(has, has.join(' ')).ignored({ extraKernelArgs: has }), 'iommu.');
    assert.equal(await machine(has, has.join(' '), 'v1.12.4').ignored({ extraKernelArgs: has }), '');
    assert.equal(await machine(has, has.join(' ')).ignored({ grubUseUKICmdline: true }), '');
    assert.equal(await machine(has, has.join(' '), 'v1.13.0', true).ignored(), '');
    assert.equal(await machine(has, 'pti=on').ignored(), '');
  });
});

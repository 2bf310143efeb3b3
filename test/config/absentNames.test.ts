import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { configWarnings } from '../../config/advice/advice';
import { failuresOf } from '../../config/failures/index';
import { validate } from '../../config/validate';
import { REPOSITORY } from '../support/stack-files';
import { twoHosts, type Edits } from '../support/two-hosts';
import { folders } from '../support/typed-stacks';

const BY_SLOT = { 'talos.kernelArgs.standard': ['-net.ifnames'] };
const document = (kind: string, fields: object) => ({ apiVersion: 'v1alpha1', kind, ...fields });

describe('the name of a NIC that no VM has', () => {
  const folder = folders();
  const CILIUM = {
    'cluster.cni': 'cilium',
    cilium: { chart: 'oci://a.example/cilium', version: '1.20.1', values: 'values.yaml' },
  };
  const inFiles = (files: Record<string, string>, edits: Edits): string =>
    failuresOf(validate(twoHosts(edits)), folder(files))
      .filter(({ expected }) => expected.includes('NIC'))
      .map((failure) => failure.message)
      .join('\n');
  const inValues = (values: string, edits: Edits = {}): string =>
    inFiles({ 'values.yaml': readFileSync(join(REPOSITORY, 'cilium.yaml'), 'utf8') + values }, { ...CILIUM, ...edits });
  const inPatch = (patch: object, edits: Edits = {}): string =>
    configWarnings(validate(twoHosts({ 'talos.patches.worker': [patch], ...edits })))
      .filter(({ expected }) => expected.includes('name of a NIC'))
      .map(({ message }) => message)
      .join('\n');

  for (const values of [
    'devices: ens18',
    'devices: [enp+, eno1]',
    'devices: "ens+ !eth9"',
    'egressMasqueradeInterfaces: ens18',
  ])
    it(`is named in Cilium's values, with advice that works: ${values}`, () => {
      assert.match(
        inValues(values),
        /no NIC on ctrl-1 and work-1, .* Add -net\.ifnames to talos\.kernelArgs\.standard/,
      );
      assert.equal(inValues(values, BY_SLOT), '');
    });

  it('is named the other way round, and for a NIC too many', () => {
    assert.match(inValues('devices: eth+', BY_SLOT), /names eth\+, .* Remove -net\.ifnames/);
    assert.match(inValues('devices: eth4'), /names eth4, but a new VM has fewer NICs/);
    assert.match(inPatch(document('LinkConfig', { name: 'eth0', mtu: 1400 }), BY_SLOT), /NIC eth0, .* like ens18/);
    assert.match(inPatch({ machine: { network: { interfaces: [{ interface: 'enp1s0', mtu: 1400 }] } } }), /NIC enp1s0/);
  });

  it('is named in a manifest of the first build', () => {
    const manifest = '{ apiVersion: v1, kind: ConfigMap, metadata: { name: vip }, data: { vip_interface: ens18 } }';
    const found = inFiles({ 'vip.yaml': manifest }, { bootstrap: [{ manifest: 'vip.yaml' }] });
    assert.match(found, /^vip\.yaml finds no NIC .* ens18/);
  });

  it('is not seen where one entry can match, a patch can make the link, or a card is passed through', () => {
    for (const values of ['devices: eth0', 'devices: "eth+ ens+"', 'devices: bond0', 'devices: e+', 'devices: eth0.30'])
      assert.equal(inValues(values), '', values);
    const alias = document('LinkAliasConfig', { name: 'eno1', selector: { match: 'true' } });
    assert.equal(inValues('devices: eno1', { 'talos.patches.cluster': [alias] }), '');
    assert.equal(inPatch(document('LinkConfig', { name: 'eth4' }), { 'nodes.work-1.pci': ['igpu'] }), '');
  });
});

describe('a document for control planes', () => {
  const adviceIn = (list: string): string =>
    configWarnings(validate(twoHosts({ [list]: [document('KubeAPIServerConfig', { extraArgs: { v: '2' } })] })))
      .map(({ message }) => message)
      .join();

  it('is named in a list that only workers get', () => {
    for (const list of ['talos.patches.worker', 'nodes.work-1.patches']) assert.match(adviceIn(list), /no effect here/);
    for (const list of ['talos.patches.cluster', 'nodes.ctrl-1.patches'])
      assert.doesNotMatch(adviceIn(list), /no effect/);
  });
});

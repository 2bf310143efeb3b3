import assert from 'node:assert/strict';
import { join } from 'node:path';
import { pastedToken } from '../../config/values/secretKeys';
import { sameFingerprint } from '../../driver/features/init/certificate';
import { checkStackText } from '../../driver/stack/stackDocument';
import { problemLine, readStackFile } from '../../driver/stack/stackFile';
import { BRIEF, briefWith, configIn, folders, problemsIn } from '../support/typed-stacks';

const worker = (keys: string): string => briefWith('address: 10.0.0.2', `address: 10.0.0.2, ${keys}`);
const rollout = (value: string): string => `${BRIEF}  prox-ops:rollout: ${value}\n`;
const ENDPOINT = 'https://10.0.0.250:8006';

/** A file as it was typed, and the clean one if that is not brief.yaml. */
const SAME: Record<string, [typed: string, clean?: string]> = {
  'memory with a unit': [briefWith('8192', '8GiB')],
  'a disk with a unit': [briefWith('disk: 20', 'disk: 20G')],
  'a fraction of a unit': [worker('hardware: {dataDisk: 1.5 TB}'), worker('hardware: {dataDisk: 1536}')],
  durations: [
    rollout('{healthTimeout: 10m, etcdTimeout: 1h 30min}'),
    rollout('{healthTimeout: 600, etcdTimeout: 5400}'),
  ],
  'units in a list': [
    worker('hardware: {dataDisk: [1T, {size: 5G}]}'),
    worker('hardware: {dataDisk: [1024, {size: 5}]}'),
  ],
  'no bridge and no image storage': [briefWith('bridge: vmbr0', '').replace('imageStorage: local', '')],
  'versions without v': [briefWith('v1.12.4, kubernetes: v', '1.12.4, kubernetes: ')],
  'a role with a hyphen': [BRIEF.replaceAll('controlplane', 'control-plane')],
  'a key in another case': [briefWith('vmId', 'vmid')],
  'a host in another case': [briefWith('host: odin', 'host: Odin')],
  'a storage in another case': [briefWith('storage: ceph', 'storage: CEPH')],
  'a colon before a bracket': [briefWith('[10.0.0.254]', '[fd00::]'), briefWith('[10.0.0.254]', '["fd00::"]')],
  'a MAC in lower case': [worker('mac: bc:24:11:af:26:d4'), worker('mac: BC:24:11:AF:26:D4')],
  'one tag in upper case': [worker('tags: Backup'), worker('tags: [backup]')],
  'a list without brackets': [briefWith('[ceph, local]', '"ceph, local"')],
  'a number in quotes': [briefWith('102', '"102"')],
  'no for false': [worker('onBoot: no'), worker('onBoot: false')],
  'labels without quotes': [worker('labels: {a: true, b: 2}'), worker('labels: {a: "true", b: "2"}')],
  'an address with its prefix': [briefWith('10.0.0.2}', '10.0.0.2/24}')],
  'the long form of IPv6': [briefWith('[10.0.0.254]', '["FD00:0:0::1"]'), briefWith('[10.0.0.254]', '["fd00::1"]')],
  'an endpoint with the path of the API': [briefWith(ENDPOINT, `${ENDPOINT}/api2/json`)],
  'an endpoint without scheme': [briefWith(ENDPOINT, '10.0.0.250:8006')],
  'an endpoint without scheme and port': [briefWith(ENDPOINT, '10.0.0.250')],
  'a section without a value': [rollout('')],
  'a section as JSON': [rollout(`'{"drainAttempts": 5}'`), rollout('{drainAttempts: 5}')],
  'a merge key': [briefWith('102, host: odin', '102, <<: *first').replace('ctrl-1:', '$& &first')],
  'an empty second document': [`${BRIEF}---\n`],
  'no nameservers': [briefWith('nameservers: [10.0.0.254], ', '')],
  'no active slot': [briefWith('active: a, ', '')],
  'no data storage': [briefWith('dataStorage: local', ''), briefWith('dataStorage: local', 'dataStorage: ceph')],
};

const REFUSED: Record<string, [typed: string, message: RegExp]> = {
  'memory that may be GiB': [briefWith('8192', '8'), /at least 512 \(MiB, or with a unit like 8GiB\), found 8$/],
  'a part of a GiB': [briefWith('disk: 20', 'disk: 20000M'), /\(GiB, .*found "20000M"/],
  'a decimal comma': [worker('hardware: {dataDisk: "1,5T"}'), /found "1,5T"/],
  'a misspelt key of a disk': [worker('hardware: {dataDisk: [{size: 5, storge: ceph}]}'), /Did you mean 'storage'/],
  'a unit for a count': [rollout('{drainAttempts: 3m}'), /at least 1, found "3m"/],
  'the prefix of another network': [briefWith('10.0.0.2}', '10.0.0.2/16}'), /found "10.0.0.2\/16"/],
  'text that may be one value or two': [briefWith('timeServers: [10.0.0.254]', 'timeServers: "a, b"'), /a list/],
  'a key in two spellings': [worker('vmid: 103'), /Did you mean 'vmId'/],
  'a date as a label': [worker('labels: {bought: 2024-05-01}'), /line 22.*expected quotes around a date/],
  'a label that loses digits': [worker('labels: {rack: 007}'), /in quotes, found 007, which Pulumi reads as 7/],
  'a wrong value that is also a default': [briefWith('254, nameservers: [10.0.0.254]', '999'), /cluster.gateway/],
  'a non-breaking space after a key': [worker('onBoot:\u00a0true'), /a non-breaking space, .* Type its spaces again/],
  'an empty file': ['', /line 1: The stack file is empty/],
  'a Markdown fence': [`\`\`\`yaml\n${BRIEF}\`\`\`\n`, /line 1: .*Markdown fence/],
  'only CR as line end': [BRIEF.replaceAll('\n', '\r'), /end with CR/],
  'a second document': [`${BRIEF}---\na: 1\n`, /line 23: .*Pulumi would ignore/],
  'an alias of itself': [worker('tags: &t [*t]'), /aliases that can be resolved/],
  'a merge of text': [worker('<<: first'), /<< without a mapping/],
};

describe('config/reading: a stack file as people type it', () => {
  const folder = folders();

  for (const [what, [typed, clean = BRIEF]] of Object.entries(SAME))
    it(`gives the result of the clean file with ${what}`, () => {
      assert.deepEqual(configIn(typed), configIn(clean));
    });

  for (const [what, [typed, message]] of Object.entries(REFUSED))
    it(`has one problem with ${what}`, () => {
      assert.match(problemsIn(typed), /^1 problem:/);
      assert.match(problemsIn(typed), message);
    });

  it('needs the hardware of workers only if it has one', () => {
    const text = BRIEF.replace(/ +worker: .*\n/, '');
    assert.match(problemsIn(text), /roles.worker: This section is missing/);
    assert.equal(problemsIn(text.replace(/ +work-1: .*\n/, '')), '0 problems:');
  });

  it('means octal by a leading zero, as for Pulumi, with a warning', () => {
    const { config, warnings } = checkStackText(briefWith('vmId: 102', 'vmId: 0201').replace('vip:', 'vlan: 020, $&'));
    assert.deepEqual([config?.cluster.vlan, config?.nodes['work-1']?.vmId], [16, 129]);
    assert.deepEqual(warnings.map(problemLine), [
      'line 4, prox-ops:cluster.vlan: expected no leading zero, found 020, which Pulumi reads as octal, so it means 16',
      'line 22, prox-ops:nodes.work-1.vmId: expected no leading zero, found 0201, which Pulumi reads as octal, so it means 129',
    ]);
  });

  it('is not parsed if it is too large or not UTF-8', async () => {
    const directory = folder({ large: '['.repeat(2 << 20), wide: Buffer.from(`\ufeff${BRIEF}`, 'utf16le') });
    await assert.rejects(readStackFile(join(directory, 'large')), /at most 1 MiB, found 2 MiB/);
    await assert.rejects(readStackFile(join(directory, 'wide')), /found UTF-16. Save it as UTF-8/);
  });

  it('may come with a token and a fingerprint that were pasted with their labels', () => {
    const token = 'me@pve!id=00000000-0000-0000-0000-000000000000';
    for (const pasted of [`PVEAPIToken=${token}\n`, `'Authorization: PVEAPIToken=${token}'`, token.replace('=', ' ')])
      assert.equal(pastedToken(pasted), token);
    assert.equal(pastedToken('"another secret"'), '"another secret"');
    assert.ok(sameFingerprint(`sha256 Fingerprint=${'AB:'.repeat(31)}AB`, 'ab'.repeat(32)));
  });
});

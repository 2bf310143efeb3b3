import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { parseAllDocuments, stringify } from 'yaml';
import { TalosCli } from '../../../operations/src/clients/talos';
import { bootProblems } from '../../../operations/src/node/nextBoot';
import { encryptedVolume, luks } from '../../support/encryption';
import { Site } from './site.js';

const key = (passphrase: string, slot = 0): object => ({ slot, static: { passphrase } });
const PHOTOS = {
  apiVersion: 'v1alpha1',
  kind: 'UserVolumeConfig',
  name: 'photos',
  provisioning: { diskSelector: { match: '!system_disk' }, minSize: '1GB' },
};

describe('talos: what fails only at the next boot', () => {
  let site: Site;
  let talos: TalosCli;
  let last = 1;
  let vmid: number;

  before(async () => {
    site = await Site.open();
    await site.cluster(0, 1);
    talos = new TalosCli(site.read('generated/talosconfig'), site.talosctlPath);
  });
  after(() => site?.close());
  afterEach(() => site.hypervisors.stop(vmid));

  const name = (): string => `worker-${last}`;
  const errors = (): string => site.eventsOf('machine.next-boot').at(-1)!.errors.join();
  const predicted = async (): Promise<string> =>
    (await bootProblems(talos, site.address(last))).map(({ volume }) => volume).join();
  const runs = (): Promise<void> => site.until('it runs', () => site.stage(name()) === 'running');

  async function apply(mode: string, documents: object[], machine: object = {}): Promise<void> {
    const file = site.configuration(name(), 'worker');
    const own = parseAllDocuments(site.read(`${name()}.yaml`));
    for (const [field, value] of Object.entries(machine)) own[0]!.setIn(['machine', field], value);
    writeFileSync(file, [own.map(String).join(''), ...documents.map((one) => stringify(one))].join('---\n'));
    await site.eventually('apply-config', mode, '--file', file, '-n', site.address(last));
  }

  async function newMachine(...documents: object[]): Promise<void> {
    last += 1;
    vmid = site.start(name(), last, { dataDisk: true });
    await apply('--insecure', documents);
    await runs();
  }

  async function cutPower(): Promise<void> {
    site.hypervisors.stop(vmid);
    await site.until('it is off', () => site.stage(name()) !== 'running');
    site.hypervisors.start(vmid);
  }

  async function errorOf(id: string): Promise<string | undefined> {
    await site.eventually('version', '-n', site.address(last));
    return (await talos.volumes(site.address(last))).find((volume) => volume.id === id)?.error;
  }

  it('boots with a plain STATE whatever META says, as a real machine does', async () => {
    await newMachine();
    await apply('--mode=staged', [], { systemDiskEncryption: { state: luks() } });
    assert.equal(await predicted(), 'STATE');
    await cutPower();
    await runs();
    await apply('--mode=staged', []);
    assert.deepEqual([errors(), await predicted()], ['', '']);
    await cutPower();
    await runs();
  });

  it('encrypts a new disk, and boots after its encryption was removed and added again', async () => {
    const both = [encryptedVolume('STATE'), encryptedVolume('EPHEMERAL')];
    await newMachine(...both);
    await apply('--mode=no-reboot', []);
    assert.match(errors(), /^STATE: .*luks != xfs,EPHEMERAL: /);
    assert.match(await predicted(), /^(STATE,EPHEMERAL|EPHEMERAL,STATE)$/);
    await apply('--mode=no-reboot', both);
    assert.deepEqual([errors(), await predicted()], ['', '']);
    await cutPower();
    await runs();
  });

  it('waits for a key of EPHEMERAL, and writes a new one only next to an old one', async () => {
    await newMachine(encryptedVolume('EPHEMERAL', key('old')));
    await apply('--mode=no-reboot', [encryptedVolume('EPHEMERAL', key('new', 1))]);
    await cutPower();
    assert.match((await errorOf('EPHEMERAL')) ?? '', /no handlers available/);
    assert.equal(site.stage(name()), 'booting');
    await apply('--mode=no-reboot', [encryptedVolume('EPHEMERAL', key('old'), key('new', 1))]);
    await runs();
    await apply('--mode=no-reboot', [encryptedVolume('EPHEMERAL', key('new', 1))]);
    assert.equal(errors(), '');
  });

  for (const change of [{ filesystem: { type: 'ext4' } }, { encryption: luks() }])
    it(`boots without a user volume whose ${Object.keys(change).join()} has changed`, async () => {
      await newMachine(PHOTOS);
      await apply('--mode=no-reboot', [{ ...PHOTOS, ...change }]);
      assert.deepEqual([await errorOf('u-photos'), await predicted()], [undefined, 'u-photos']);
      await cutPower();
      await runs();
      assert.match((await errorOf('u-photos')) ?? '', /type mismatch: xfs != /);
    });

  it('does not finish its boot with a file that it must not write', async () => {
    const file = (op: string, path: string): object => ({ op, path, content: 'x', permissions: 0o644 });
    await newMachine();
    const files = [
      file('create', '/var/a'),
      file('append', '/var/a'),
      file('append', '/var/b'),
      file('create', '/etc/a'),
    ];
    await apply('--mode=staged', [], { files });
    assert.equal(errors(), 'file must exist: "/var/b",create operation not allowed outside of /var: "/etc/a"');
    await cutPower();
    assert.match((await site.eventually('logs', 'machined', '-n', site.address(last))).stdout, /writeUserFiles failed/);
    assert.equal(site.stage(name()), 'booting');
  });
});

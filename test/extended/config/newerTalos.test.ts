import assert from 'node:assert/strict';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { failuresOf } from '../../../config/failures/index';
import { patchLayers } from '../../../config/machines/machinePatches';
import { planCluster } from '../../../config/plan';
import { validate } from '../../../config/validate';
import { withoutSecrets } from '../../../driver/plan/machines/shown';
import { settingChanges } from '@prox-ops/operations/talosForm/valueChanges';
import { newSecrets, renderMachine } from '../../../driver/stack/renderMachine';
import { lostValues, refusedPatches } from '../../../driver/stack/talosCheck';
import { TalosCli } from '../../../operations/src/clients/talos';
import { riskyChanges } from '../../../operations/src/methods/settings/differences';
import { forOlderTalos } from '../../../operations/src/talosForm/documents';
import { ensureTools } from '../../../tools/index';
import { smallStack } from '../../support/small-stack';
import { savedVariables } from '../../support/variables';

const document = (kind: string, fields: object = {}) => ({ apiVersion: 'v1alpha1', kind, ...fields });
const textOf = (documents: unknown[]): string => documents.map((one) => stringify(one)).join('---\n');

const PROVISIONING = { diskSelector: { match: 'system_disk' }, maxSize: '1GiB' };
const BTRFS = document('UserVolumeConfig', { name: 'data', provisioning: PROVISIONING, filesystem: { type: 'btrfs' } });
const ISSUERS = ['https://a.test', 'https://b.test'];
const FLAG_LIST = { cluster: { apiServer: { extraArgs: { 'service-account-issuer': ISSUERS } } } };
const NO_DOMAINS = document('ResolverConfig', { searchDomains: { domains: [] } });

describe('settings that Talos 1.13 does not know, under its contract', () => {
  const restore = savedVariables();
  let secrets: string;

  before(async () => {
    process.env['PROX_OPS_TALOSCTL'] = (await ensureTools(['talosctl'])).talosctl;
    secrets = await newSecrets();
  });
  after(restore);

  function stack(controlplane: object[], talos = 'v1.14.8') {
    const raw = smallStack({ releases: { active: 'a', a: { talos, kubernetes: 'v1.35.0' } } });
    return validate({ ...raw, talos: { ...(raw as Record<string, object>)['talos'], patches: { controlplane } } });
  }

  async function render(own: object[], talos?: string) {
    const config = stack(own, talos);
    const { first } = planCluster(config);
    const text = await renderMachine(config, first, secrets, patchLayers(config, first, 'image'), { validate: true });
    return parseAllDocuments(text).map((one) => one.toJS());
  }

  it('reach a newer node as they are: documents, fields and values', async () => {
    const nfs = { filesystemType: 'nfs', mount: { nfs: { server: '192.0.2.5', path: '/media', version: '4.2' } } };
    const own = [
      BTRFS,
      document('DiskSMARTConfig', { interval: '30m' }),
      document('ExternalVolumeConfig', { name: 'media', ...nfs }),
    ];
    const [main, ...others] = await render([...own, FLAG_LIST], 'v1.15.0');
    for (const patch of own)
      assert.deepEqual(
        others.find(({ kind }) => kind === patch.kind),
        patch,
      );
    assert.deepEqual(main.cluster.apiServer.extraArgs['service-account-issuer'], ISSUERS);
  });

  it('take the place of their section if they belong to a document with an older form', async () => {
    const [main, ...others] = await render([document('KubePrismConfig', { readinessCheck: true })], 'v1.15.0');
    assert.deepEqual(
      [main.machine.features.kubePrism, others.find(({ kind }) => kind === 'KubePrismConfig')],
      [undefined, document('KubePrismConfig', { port: 7445, readinessCheck: true })],
    );
  });

  it('are refused for a node that cannot read them, and that would have something else without them', async () => {
    await assert.rejects(render([BTRFS], 'v1.13.9'), /btrfs/);
    await assert.rejects(
      render([FLAG_LIST], 'v1.13.5'),
      /cannot read cluster.apiServer.extraArgs.service-account-issuer/,
    );
    const [main] = await render([FLAG_LIST], 'v1.13.6');
    assert.deepEqual(main.cluster.apiServer.extraArgs['service-account-issuer'], ISSUERS);
    assert.equal(forOlderTalos(textOf([main, BTRFS])), textOf([main, BTRFS]));
  });

  it('are refused offline if talosctl does not know them either', async () => {
    const [field, kind] = [{ machine: { sysctl: { a: '1' } } }, document('WatchdogTimerConfg')];
    for (const talos of ['v1.13.9', 'v1.15.0']) {
      assert.match((await refusedPatches(stack([field], talos)))[0]?.message ?? '', /unknown keys.*sysctl/);
      await assert.rejects(render([kind], talos), /WatchdogTimerConfg/);
    }
  });

  it('do not keep talosctl from reading the secrets of a cluster that Talos 1.15 has generated', async () => {
    const [main, ...others] = await render([FLAG_LIST, BTRFS]);
    const { crt, key } = main.cluster.etcd.ca;
    delete main.cluster.etcd;
    main.machine.features.trustdCheckExtKeyUsage = true;
    const ofEtcd = [
      document('EtcdCAConfig', { issuingCA: { cert: atob(crt), key: atob(key) } }),
      document('EtcdMemberConfig'),
    ];
    const live = textOf([main, ...others, ...ofEtcd, document('DiskSMARTConfig', { interval: '30m0s' })]);
    assert.deepEqual(parse(await new TalosCli('').secretsOf(live)).certs, parse(secrets).certs);
  });

  it('quote a text with a space at the end of a line, as the library of Talos 1.13 did', async () => {
    const config = stack([{ machine: { nodeAnnotations: { a: 'one \n\t"ü" 🙂\n' } } }], 'v1.13.9');
    const { first } = planCluster(config);
    const text = await renderMachine(config, first, secrets, patchLayers(config, first, 'image'));
    assert.ok(text.includes('a: "one \\n\\t\\"ü\\" \\U0001F642\\n"\n'));
  });

  it('may have a secret under any name', () => {
    const beacon = { name: 'home', interval: '5m', community: 'lighthouse' };
    const shown = [
      document('BeaconConfig', beacon),
      { machine: { features: { community: 'lighthouse' } } },
      BTRFS,
      document('KubeletConfig', { image: 'example.org/kubelet' }),
    ];
    assert.deepEqual(withoutSecrets(shown, []), [
      document('BeaconConfig', { ...beacon, community: '(hidden)' }),
      { machine: { features: { community: '(hidden)' } } },
      ...shown.slice(2),
    ]);
  });

  describe('and empty values', () => {
    const domainsOf = (documents: Awaited<ReturnType<typeof render>>) =>
      documents.find(({ kind }) => kind === 'ResolverConfig')?.searchDomains.domains;

    it('keep an empty list of search domains, in a patch and in an adoption', async () => {
      const cured = await render([NO_DOMAINS]);
      assert.deepEqual(domainsOf(cured), []);
      assert.deepEqual(domainsOf(await render([NO_DOMAINS], 'v1.13.9')), []);
      const changes = settingChanges(cured, await render([document('ResolverConfig')]));
      assert.deepEqual(
        changes.map(({ name, live }) => [name, live]),
        [['ResolverConfig.searchDomains.domains', []]],
      );
    });

    it('leave the search domains as the library of Talos 1.13 rendered them', async () => {
      const own = [['a.test'], [], ['b.test']].map((domains) =>
        document('ResolverConfig', { searchDomains: { domains } }),
      );
      assert.deepEqual(domainsOf(await render(own, 'v1.13.9')), ['a.test', 'b.test']);
      assert.equal(domainsOf(await render([NO_DOMAINS], 'v1.12.9')), undefined);
    });

    it('are not added for what prox-ops writes, or for a list whose last entry was deleted', async () => {
      const plugins = { cluster: { apiServer: { admissionControl: [{ name: 'PodSecurity', $patch: 'delete' }] } } };
      const own = [plugins, { machine: { kubelet: { clusterDNS: [] } } }];
      const [[newer], [older]] = await Promise.all([render(own), render(own, 'v1.13.9')]);
      assert.deepEqual(newer, {
        ...older,
        machine: { ...older.machine, kubelet: { ...older.machine.kubelet, clusterDNS: [] } },
      });
    });

    it('are named if Talos keeps an earlier value', async () => {
      const own = [{ machine: { network: { nameservers: [] }, features: { kubePrism: { port: 0 } }, certSANs: [] } }];
      assert.deepEqual((await lostValues(stack(own))).map(({ expected }) => expected).sort(), [
        'machine.features.kubePrism.port with an effect',
        'machine.network.nameservers with an effect',
      ]);
    });

    it('cost no node its disk when they arrive for the first time', () => {
      const node = (more: object) =>
        textOf([
          {
            machine: {
              type: 'worker',
              disks: [
                { device: '/dev/sdb', partitions: [{ mountpoint: '/var/a', ...('cipher' in more && { size: 0 }) }] },
              ],
            },
          },
          document('VolumeConfig', {
            name: 'EPHEMERAL',
            encryption: { provider: 'luks2', keys: [{ slot: 0, nodeID: {} }], ...more },
          }),
        ]);
      const changes = riskyChanges(node({}), node({ cipher: '', options: [] }));
      assert.deepEqual(
        changes.map(({ effect }) => effect),
        ['next boot', 'next boot'],
      );
    });

    it('are advised against the search domain of DHCP, from Talos 1.14 on', () => {
      const advice = (own: object[], talos?: string) => {
        const config = stack(own, talos);
        const found = failuresOf({ ...config, cluster: { ...config.cluster, dhcp: true } }, '.');
        return found.find(
          ({ at, nodes }) => at.join('.') === 'cluster.dhcp' && nodes.includes(planCluster(config).first.name),
        );
      };
      const patch = parse(/\{.*/.exec(advice([])?.remedy ?? '')?.[0] ?? '');
      assert.deepEqual([patch, advice([patch]), advice([], 'v1.13.9')], [NO_DOMAINS, undefined, undefined]);
    });
  });
});

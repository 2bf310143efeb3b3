import assert from 'node:assert/strict';
import { parseAllDocuments } from 'yaml';
import {
  kubernetesImages,
  riskyChanges,
  withoutBootChanges,
} from '../../../../operations/src/methods/settings/differences';
import { documentsOf } from '../../../../operations/src/talosForm/documents';

describe('the differences of two machine configurations', () => {
  const changes = (after: string, before = 'machine: {type: worker}') =>
    riskyChanges(before, after).map(({ name }) => name);
  const changeTo = (after: string) => riskyChanges('machine: {}', after)[0];

  it('name each setting and each other document that can hurt', () => {
    const after = `machine: {type: worker, sysctls: {a: "1"}, kubelet: {extraArgs: {b: c}}}
cluster: {apiServer: {extraArgs: {v: "2"}}}
---
{kind: UserVolumeConfig, name: data}`;
    assert.deepEqual(changes(after), [
      'machine.sysctls',
      'machine.kubelet.extraArgs',
      'cluster.apiServer.extraArgs',
      'UserVolumeConfig data',
    ]);
    assert.deepEqual(changes('machine: {type: worker}', after), changes(after));
  });

  it('leave out labels, the installer, taints that evict nothing, and the form of the text', () => {
    const after =
      'machine:\n  type: worker # a\n  nodeLabels: {a: b}\n  install: {image: x}\n  registries: {}\n  nodeTaints:';
    assert.deepEqual(changes(`${after} {a: "b:NoSchedule"}`), []);
    assert.deepEqual(changes(`${after} {a: "b:NoExecute"}`), ['machine.nodeTaints']);
    assert.deepEqual(
      changes('machine: {files: [{permissions: 0644}]}', 'machine: {files: [{permissions: 0o644}]}'),
      [],
    );
  });

  it('leave out an image cache that is written down as off', () => {
    const cache = (isOn: boolean) => `machine: {type: worker, features: {imageCache: {localEnabled: ${isOn}}}}`;
    assert.deepEqual([changes(cache(false)), changes(cache(true))], [[], ['machine.features.imageCache']]);
  });

  it('leave out other spellings of a size, a duration or a set', () => {
    const volume = (maxSize: string) => `{kind: UserVolumeConfig, name: a, provisioning: {maxSize: ${maxSize}}}`;
    const trim = (interval: string) => `{kind: FilesystemTrimConfig, interval: ${interval}}`;
    const names = (list: string) => `cluster: {apiServer: {certSANs: [${list}]}}`;
    for (const [write, one, same, other] of [
      [volume, '10GiB', '10240MiB', '10GB'],
      [volume, '50%', '50%', '60%'],
      [trim, '168h', '168h0m0s', '168m'],
      [names, 'a, b', 'b, a, b', 'a'],
    ] as const) {
      assert.deepEqual(changes(write(same), write(one)), []);
      assert.notDeepEqual(changes(write(other), write(one)), []);
    }
  });

  it('leave out lists that select the same addresses', () => {
    const [A, B] = ['10.0.0.0/24', 'fd00::/64'];
    for (const write of [
      (validSubnets: string[]) => JSON.stringify({ machine: { kubelet: { nodeIP: { validSubnets } } } }),
      (advertisedSubnets: string[]) => JSON.stringify({ cluster: { etcd: { advertisedSubnets } } }),
    ]) {
      const differs = (before: string[], after: string[]) => changes(write(after), write(before)).length > 0;
      assert.equal(differs([A], [A, A]), false);
      assert.equal(differs([A, B], ['10.0.0.1/24', 'fd00:0::5/64', A]), false);
      assert.equal(differs([A, '!10.0.0.9/32'], [A, A, '!10.0.0.9/32']), false);
      for (const after of [[B, A], ['10.0.0.0/25', B], ['10.0.1.0/24', B], ['10.0.0.0/99', B], [A]])
        assert.equal(differs([A, B], after), true, after.join());
      assert.equal(differs([A, '!10.0.0.9/32'], [A, '!10.0.0.9/32', A]), true);
    }
  });

  it('need a reboot for what Talos refuses while it runs, and for what it reads only at boot', () => {
    const atBoot = [
      'machine: {env: {A: b}}',
      'machine: {features: {diskQuotaSupport: true}}',
      'cluster: {etcd: {image: a}}',
      '{kind: EnvironmentConfig, variables: {A: b}}',
      '{kind: RegistryAuthConfig, name: a, auth: b}',
      'machine: {notKnown: 1}',
    ];
    for (const text of atBoot) assert.equal(changeTo(text)?.effect, 'next boot', text);
  });

  it('stay gentle for ordinary settings', () => {
    const running = [
      'machine: {sysctls: {a: b}}',
      'machine: {kubelet: {image: a}}',
      'machine: {kubelet: {extraConfig: {maxPods: 200}}}',
      'machine: {kernel: {modules: [{name: nbd}]}}',
      'machine: {registries: {config: {a: {tls: {ca: b}}}}}',
      '{kind: DHCPv4Config, name: eth1}',
    ];
    for (const text of running) assert.equal(changeTo(text)?.effect, 'at once', text);
  });

  it('must be proven if the table has no row for them', () => {
    for (const text of [
      '{kind: NewConfig, a: b}',
      '{kind: NewConfig}',
      '{kind: LinkConfig, new: 1}',
      'cluster: {new: 1}',
      'machine: {kubelet: {new: 1}}',
    ])
      assert.equal(changeTo(text)?.effect, 'unproven', text);
  });

  it('restart the static pods only for their settings', () => {
    const texts = ['cluster: {etcd: {image: a}}', 'cluster: {apiServer: {image: a}}', 'machine: {sysctls: {a: b}}'];
    assert.deepEqual(
      texts.map((text) => changeTo(text)?.staticPods),
      [undefined, true, undefined],
    );
  });

  it('can be tried without the settings that need a reboot', () => {
    const before = 'machine: {udev: {rules: [a]}}\n';
    const after =
      'machine: {env: {A: b}, udev: {rules: [b]}, sysctls: {a: "1"}}\n---\nkind: HostnameConfig\nauto: "off"\n';
    assert.deepEqual(documentsOf(withoutBootChanges(before, after)), [
      { machine: { udev: { rules: ['a'] }, sysctls: { a: '1' } } },
      { kind: 'HostnameConfig', auto: 'off' },
    ]);
  });

  it('can be tried without those of etcd, which Talos 1.15 would restart, in either form', () => {
    const inMain = (value: number, more = ''): string => `cluster: {etcd: {extraArgs: {a: "${value}"}}}\n${more}`;
    const inDocument = (value: number, more = ''): string =>
      `cluster: {}\n${more}---\nkind: EtcdMemberConfig\nextraArgs: {a: "${value}"}\n`;
    const sysctl = 'machine: {sysctls: {b: "1"}}\n';
    const asWritten = (text: string): unknown[] => parseAllDocuments(text).map((document) => document.toJS());
    for (const old of [inMain, inDocument])
      for (const next of [inMain, inDocument])
        assert.deepEqual(asWritten(withoutBootChanges(old(1), next(2, sysctl))), asWritten(old(1, sysctl)));
  });

  it('have the images of Kubernetes, also those of a patch', () => {
    const text = 'machine: {type: controlplane, kubelet: {image: k}}\ncluster: {apiServer: {image: own/api}}';
    assert.deepEqual(kubernetesImages(text), [
      { image: 'k', namespace: 'system' },
      { image: 'own/api', namespace: 'cri' },
    ]);
  });
});

import { kubernetesSupported, nodeVersionsAgree } from '../../policies/versions';
import { secret, UNKNOWN } from '../support/policies';
import { testPolicy } from '../support/policy-cases';
import { changed, cluster, withProps } from '../support/policy-cluster';

const SCHEMATIC = 'a'.repeat(64);
const config = (image: string, kubelet = 'kubelet:v1.34.1', stack = cluster()) =>
  withProps(stack, 'k8s-work-1-config', {
    machineConfigurationInput: secret(`machine: {install: {image: "${image}"}, kubelet: {image: "${kubelet}"}}`),
  });
const INSTALLER = `factory.example/nocloud-installer/${SCHEMATIC}:v1.11.3`;
const release = (change: object, stack = cluster()) =>
  withProps(stack, 'k8s-work-1-NodeReady', {
    release: { talos: 'v1.11.3', kubernetes: 'v1.34.1', schematic: SCHEMATIC, ...change },
  });

describe('policies/versions', () => {
  testPolicy(nodeVersionsAgree, ({ passes, fails, cannotRun }) => {
    passes('one release, one schematic', cluster);
    fails(
      'an installer of another release',
      () => config(INSTALLER.replace('v1.11.3', 'v1.12.4')),
      /k8s-work-1: .* installer’s release is v1\.12\.4 instead of v1\.11\.3/,
    );
    fails(
      'an installer of another schematic',
      () => config(INSTALLER.replace(SCHEMATIC, 'c'.repeat(64))),
      /k8s-work-1: .* installer’s schematic is c+ instead of a+/,
    );
    const OWN = 'registry.example.org/talos:v1.11.3';
    const withOwn = (installer: string) => {
      const described = withProps(cluster(), 'k8s-work-1-vm', { description: `Talos v1.11.3, installer ${OWN}` });
      return config(installer, undefined, release({ schematic: OWN }, described));
    };
    passes('an own installer', () => withOwn(OWN));
    fails(
      'another installer than its own',
      () => withOwn(INSTALLER),
      /k8s-work-1: .* the installer is \S+ instead of registry/,
    );
    passes('a configuration that the update leaves as it is', () =>
      changed(withOwn(INSTALLER), 'k8s-work-1-config', { ignoreChanges: ['machineConfigurationInput'] }),
    );
    fails('no installer', () => config('none'), [/installer’s release is none/, /installer’s schematic is none/]);
    fails(
      'a node that joins with another release',
      () => release({ talos: 'v1.12.4' }),
      /node’s release is v1\.12\.4 instead of v1\.11\.3/,
    );
    fails('a node that joins with another schematic', () => release({ schematic: 'd' }), /node’s schematic is d/);
    fails(
      'a kubelet of another version',
      () => config(INSTALLER, 'kubelet:v1.33.0'),
      /kubelet’s version is v1\.33\.0 instead of v1\.34\.1/,
    );
    cannotRun(
      'the schematic of the VM',
      () => withProps(cluster(), 'k8s-work-1-vm', { description: UNKNOWN.text }),
      /description/,
    );
    cannotRun(
      'the configuration, when the node joins with another release',
      () =>
        withProps(release({ talos: 'v1.12.4' }), 'k8s-work-1-config', {
          machineConfigurationInput: secret(UNKNOWN.text),
        }),
      /machineConfigurationInput/,
      [/node’s release/],
    );
  });

  testPolicy(kubernetesSupported, ({ passes, fails, cannotRun }) => {
    passes('a supported version', cluster);
    passes('the oldest and the newest supported version', () =>
      withProps(release({ kubernetes: 'v1.29.0' }), 'k8s-work-2-NodeReady', {
        release: { talos: 'v1.11.0', kubernetes: 'v1.34.9' },
      }),
    );
    fails(
      'too old',
      () => release({ kubernetes: 'v1.28.9' }),
      /k8s-work-1: .* v1\.29 to v1\.34 .* v1\.11\.3 .* v1\.28\.9/,
    );
    fails('too new', () => release({ kubernetes: 'v1.35.0' }), /has v1\.35\.0\. Change prox-ops:releases/);
    fails('an unknown Talos release', () => release({ talos: 'v1.99.0' }), /needs a Talos release from/);
    cannotRun('the release', () => release({ kubernetes: UNKNOWN.text }), /kubernetes/);
  });
});

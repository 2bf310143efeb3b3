import assert from 'node:assert/strict';
import { pins } from '../../config/shapes/pins';
import { ACTIONS } from '../../driver/features/automation/ci/init/steps';
import { renovateConfig } from '../support/renovate';
import { REPOSITORY } from '../support/stack-files';
import { type Dependency, passed, type Renovate } from './renovate';

/** Asserts that Renovate finds exactly the pinned versions of versions.yaml. */
function checkPins(found: Dependency[]): void {
  const { release, extensions, tools, images, charts } = pins();
  const versions = [release, extensions, tools].flatMap((group) => Object.values(group));
  const whole = [images, charts].flatMap((group) => Object.values(group));
  const values = found.map(({ depName, currentValue = '', currentDigest }) => {
    const image = `${depName}:${currentValue}${currentDigest === undefined ? '' : `@${currentDigest}`}`;
    return whole.includes(image) ? image : currentValue;
  });
  assert.deepEqual(values.sort(), [...versions, ...whole].sort(), 'versions.yaml');
}

function checkOthers(found: Map<string, Dependency[]>): void {
  const names = (manager: string) => new Set((found.get(manager) ?? []).map(({ depName }) => depName));
  for (const name of ['@muhlba91/pulumi-proxmoxve', '@pulumi/pulumi', '@pulumi/kubernetes', 'mocha', 'renovate'])
    assert.ok(names('npm').has(name), `npm: ${name}`);
  for (const name of ['github.com/siderolabs/talos', 'k8s.io/kubernetes', 'github.com/rhysd/actionlint'])
    assert.ok(names('gomod').has(name), `gomod: ${name}`);
  const actions = (found.get('github-actions') ?? []).filter(({ datasource }) => datasource === 'github-tags');
  assert.ok(actions.length > 0, 'no action found');
  const floating = actions.filter(({ currentDigest }) => !/^[0-9a-f]{40}$/.test(currentDigest ?? ''));
  assert.deepEqual(
    floating.map(({ depName }) => depName),
    [],
    'actions that are not pinned by commit',
  );
}

/** Expected group and labels of updates. */
const EXPECTED: [manager: string, name: string, type: string, group: string, labels: string[]][] = [
  ['custom.regex', 'siderolabs/talos', 'patch', 'Talos', ['talos', 'upgrade/in-place']],
  ['custom.regex', 'siderolabs/talos', 'minor', 'Talos', ['talos', 'upgrade/replace']],
  ['custom.regex', 'siderolabs/talos', 'major', 'Talos', ['talos', 'upgrade/replace', 'needs-approval']],
  ['custom.regex', 'ghcr.io/siderolabs/drbd', 'patch', 'Talos', ['talos', 'upgrade/in-place']],
  ['custom.regex', 'ghcr.io/siderolabs/kubelet', 'patch', 'Kubernetes', ['kubernetes', 'upgrade/in-place']],
  ['custom.regex', 'ghcr.io/siderolabs/kubelet', 'minor', 'Kubernetes', ['kubernetes', 'upgrade/replace']],
  [
    'custom.regex',
    'ghcr.io/siderolabs/kubelet',
    'major',
    'Kubernetes',
    ['kubernetes', 'upgrade/replace', 'needs-approval'],
  ],
  ['custom.regex', 'quay.io/piraeusdatastore/piraeus-csi', 'minor', 'Piraeus', ['storage']],
  ['custom.regex', 'github.com/siderolabs/talos', 'minor', 'talosctl', ['lab']],
  ['gomod', 'github.com/siderolabs/talos', 'minor', 'talosctl', ['lab']],
  ['gomod', 'k8s.io/api', 'minor', "the lab's Kubernetes", ['lab']],
  ['custom.regex', 'k8s.io/kubernetes', 'minor', "the lab's Kubernetes", ['lab']],
  ['gomod', 'sigs.k8s.io/kwok', 'minor', 'programs of the lab', ['lab']],
  ['npm', '@pulumi/pulumi', 'minor', 'Pulumi', ['pulumi']],
  ['custom.regex', 'github.com/pulumi/pulumi/pkg/v3', 'minor', 'Pulumi', ['pulumi']],
  ['npm', '@pulumi/kubernetes', 'minor', 'Pulumi providers', ['pulumi']],
  ['npm', '@muhlba91/pulumi-proxmoxve', 'major', 'Proxmox provider', ['proxmox']],
  ['npm', 'renovate', 'minor', 'linters', ['ci']],
];

async function checkRules(renovate: Renovate): Promise<void> {
  const config = renovateConfig();
  const ruled = (manager: string, name: string, updateType: string, more: object = {}) =>
    renovate.ruled({ ...config, manager, depName: name, packageName: name, updateType, ...more });
  for (const [manager, name, type, group, labels] of EXPECTED) {
    const { groupName, addLabels, dependencyDashboardApproval } = await ruled(manager, name, type);
    assert.deepEqual([groupName, addLabels], [group, labels], `${manager} ${name} ${type}`);
    const asked = labels.includes('needs-approval');
    assert.equal(dependencyDashboardApproval === true, asked, `${name} ${type}: approval`);
  }
  for (const name of ['siderolabs/talos', 'ghcr.io/siderolabs/kubelet'])
    assert.equal((await ruled('custom.regex', name, 'minor')).separateMultipleMinor, true, name);
  const indirect = (tool: string) => ({
    depType: 'indirect',
    enabled: false,
    packageFile: `tools/${tool}/go.mod`,
  });
  const enabled = async (...of: Parameters<typeof ruled>) => (await ruled(...of)).enabled;
  assert.equal(await enabled('gomod', 'k8s.io/kubernetes', 'minor', indirect('kubernetes')), true);
  assert.equal(await enabled('gomod', 'k8s.io/client-go', 'major', indirect('kubernetes')), false);
  assert.equal(await enabled('gomod', 'k8s.io/client-go', 'minor', indirect('kwok')), false);
  assert.equal(await enabled('gomod', 'sigs.k8s.io/kwok', 'minor', indirect('kwok')), true);
  assert.equal(await enabled('gomod', 'golang.org/x/sys', 'minor', indirect('kwok')), false);
  for (const manager of ['github-actions', 'custom.regex'])
    assert.equal(
      (await ruled(manager, 'actions/checkout', 'major', { datasource: 'github-tags' })).groupName,
      'actions',
    );
  const image = await ruled('custom.regex', 'ghcr.io/siderolabs/kubelet', 'patch', { datasource: 'docker' });
  assert.equal(image.minimumReleaseAge, null);
}

/** Checks renovate.json5 with the validator, with a dry run that must find every pinned version, and with typical updates. */
export async function checkOwnRules(renovate: Renovate): Promise<void> {
  await renovate.validate('.github/renovate.json5', REPOSITORY);
  passed('renovate-config-validator --strict renovate.json5');
  const files = await renovate.dryRun('extract', REPOSITORY);
  const inFile = (name: string) =>
    (files.regex ?? []).flatMap(({ packageFile, deps }) => (packageFile.endsWith(name) ? deps : []));
  checkPins(inFile('versions.yaml'));
  assert.deepEqual(
    inFile('.ts').map(({ depName, currentDigest, currentValue }) => `${depName}@${currentDigest} # ${currentValue}`),
    Object.values(ACTIONS),
  );
  const found = new Map(Object.entries(files).map(([manager, all]) => [manager, all.flatMap(({ deps }) => deps)]));
  checkOthers(found);
  const counts = [...found].map(([manager, deps]) => `${manager} ${deps.length}`).join(', ');
  passed(`renovate --platform=local --dry-run=extract: ${counts}`);
  await checkRules(renovate);
  passed(`groups and labels of ${EXPECTED.length} updates`);
}

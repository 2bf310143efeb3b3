import assert from 'node:assert/strict';
import { upgradeSteps } from '../../../config/releases/upgradePath';
import type { Extensions } from '@prox-ops/operations/preflight/rules/versions/installed';
import type { NodeState } from '@prox-ops/operations/node/status';
import type { Pins } from '../../../config/shapes/pins';
import type { StackConfig } from '../../../config/schema';
import { compareVersions, type InstalledVersions } from '../../../driver/stack/versions';

const PINS: Pins = {
  release: { talos: 'v1.12.4', kubernetes: 'v1.34.1' },
  extensions: { 'siderolabs/drbd': '9.2.14', 'siderolabs/gpu-driver': '580.1' },
  tools: { pulumi: 'v3.200.0' },
  charts: {},
  images: { csi: 'quay.example/piraeus/csi:v1.10.2@sha256:' + 'a'.repeat(64), other: 'quay.example/other:v1' },
};

const STACK = {
  releases: { active: 'a', a: { talos: 'v1.12.4', kubernetes: 'v1.34.1' } },
  talos: { extensions: { standard: ['siderolabs/drbd'], gpu: ['siderolabs/drbd', 'siderolabs/gpu-driver'] } },
} as unknown as StackConfig;

const NODES = [
  { name: 'w1', variant: 'standard' as const },
  { name: 'w2', variant: 'gpu' as const },
];

function node(name: string, talos = 'v1.12.4', kubelet = 'v1.34.1'): NodeState {
  return { name, talos, kubelet, ready: true, schedulable: true };
}

function extensions(drbd: string): Extensions {
  const all = [
    { name: 'drbd', version: drbd },
    { name: 'gpu-driver', version: '580.1-v1.18.0' },
    { name: 'schematic', version: 'abc' },
  ];
  return { w1: { extensions: all.slice(0, 1) }, w2: { extensions: all } };
}

function installed(change: Partial<InstalledVersions> = {}): InstalledVersions {
  const images = ['quay.example/piraeus/csi:v1.10.2', 'quay.example:5000/unpinned'];
  return { nodes: [node('w1'), node('w2')], extensions: extensions('9.2.14-v1.12.4'), images, ...change };
}

const differences = (found?: InstalledVersions, stack = STACK) =>
  compareVersions(PINS, stack, NODES, found, true).differences;

describe('prox-ops versions', () => {
  it('finds no difference if all versions are pinned ones, even with the suffix that Talos adds to extensions', () => {
    assert.deepEqual(differences(installed()), []);
    assert.deepEqual(differences(), []);
  });

  it('compares an extension on the nodes whose variant has it', () => {
    const { rows } = compareVersions(PINS, STACK, NODES, installed());
    const row = rows.find(({ name }) => name === 'siderolabs/gpu-driver');
    assert.deepEqual(row?.installed, { '580.1-v1.18.0': ['w2'] });
  });

  it('names nodes with another version, and upgrades that are not supported', () => {
    assert.deepEqual(differences(installed({ nodes: [node('w1', 'v1.11.3'), node('w2', 'v1.10.0')] })), [
      'Talos v1.11.3 runs on w1, but v1.12.4 is pinned.',
      'Talos v1.10.0 runs on w2, but v1.12.4 is pinned. This upgrade is not supported: Talos v1.10.0 -> v1.12.4 skips a minor release, so upgrade to v1.11.x first.',
    ]);
  });

  it('shows possible upgrades of the oldest node', () => {
    const { rows } = compareVersions(PINS, STACK, NODES, installed({ nodes: [node('w1', 'v1.11.3'), node('w2')] }));
    assert.deepEqual(
      rows[0]?.next?.map(({ releases }) => releases),
      ['v1.11.x', 'v1.12.x'],
    );
  });

  it("accepts the factory's version of an extension in an installed package, but not its absence", () => {
    const inPackage = (all: Extensions) => compareVersions(PINS, STACK, NODES, installed({ extensions: all }), false);
    assert.deepEqual(inPackage(extensions('9.2.15-v1.12.4')).differences, []);
    assert.match(
      inPackage({ ...extensions('9.2.15'), w1: { extensions: [] } }).differences.join(),
      /^[^,]*not installed on w1/,
    );
  });

  it('names extensions with another version, missing ones and unknown ones', () => {
    // 9.2.140 starts with 9.2.14, but is another version.
    assert.match(
      differences(installed({ extensions: extensions('9.2.140-v1.12.4') })).join(),
      /drbd 9\.2\.140-v1\.12\.4/,
    );
    const some: Extensions = { w1: { extensions: [] }, w2: { trouble: 'no answer' } };
    assert.deepEqual(differences(installed({ extensions: some })), [
      'siderolabs/drbd is not installed on w1, but 9.2.14 is pinned.',
      'The version of siderolabs/drbd on w2 is unknown (no answer), but 9.2.14 is pinned.',
      'The version of siderolabs/gpu-driver on w2 is unknown (no answer), but 580.1 is pinned.',
    ]);
  });

  it('compares images by repository, and ignores those that do not run', () => {
    const other = installed({ images: ['quay.example/piraeus/csi:v1.9.0', 'elsewhere.example/piraeus/csi:v0'] });
    assert.deepEqual(differences(other), ['The cluster runs csi v1.9.0, but v1.10.2 is pinned.']);
  });

  it('names the steps to the pinned release, Talos first', () => {
    const stack = {
      ...STACK,
      releases: { active: 'a', a: { talos: 'v1.11.3', kubernetes: 'v1.33.5' } },
    } as StackConfig;
    assert.deepEqual(differences(undefined, stack), [
      'The stack file asks for Talos v1.11.3 instead of the pinned v1.12.4, and Kubernetes v1.33.5 instead of the pinned v1.34.1. Upgrade one step at a time:\n' +
        '  npx prox-ops release v1.12.4 --kubernetes v1.33.5 && npx prox-ops roll\n' +
        '  npx prox-ops release v1.12.4 --kubernetes v1.34.1 && npx prox-ops roll',
    ]);
  });

  it('skips no minor release, and keeps Kubernetes within what each Talos supports', () => {
    const steps = upgradeSteps(
      { talos: 'v1.11.3', kubernetes: 'v1.29.5' },
      { talos: 'v1.13.9', kubernetes: 'v1.32.1' },
    );
    assert.deepEqual(
      steps?.map(({ talos, kubernetes }) => `${talos} ${kubernetes}`),
      ['v1.11.3 v1.30.x', 'v1.12.x v1.30.x', 'v1.12.x v1.31.x', 'v1.13.9 v1.31.x', 'v1.13.9 v1.32.1'],
    );
  });

  it('begins with a rollout while the nodes do not run the release of the stack file', () => {
    const releases = { active: 'a', a: { talos: 'v1.12.3', kubernetes: 'v1.34.1' } };
    const [text] = differences(installed(), { ...STACK, releases } as StackConfig);
    assert.match(text ?? '', /at a time:\n {2}npx prox-ops roll\n {2}npx prox-ops release v1.12.4 /);
  });

  it('does not advise it for a stack file that is ahead of the pins', () => {
    const releases = { active: 'a', a: { talos: 'v1.12.4', kubernetes: 'v1.34.2' } };
    assert.deepEqual(differences(undefined, { ...STACK, releases } as StackConfig), [
      'The stack file asks for Kubernetes v1.34.2 instead of the pinned v1.34.1.',
    ]);
  });

  it('names a node with an unknown version', () => {
    assert.deepEqual(differences(installed({ nodes: [node('w1', ''), node('w2')] })), [
      'The version of Talos on w1 is unknown, but v1.12.4 is pinned.',
    ]);
  });
});

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type KubernetesObject, KubernetesObjectApi } from '@kubernetes/client-node';
import { parse } from 'yaml';
import { deployment } from '../../../lab/kubernetes/workloads/manifest';
import { git } from '../../support/actionsRunner';
import { adminConfig } from '../../support/driver-identity';
import { clusterVms, runUntil, setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { applyTo, buildFlux, startFlux } from '../../support/flux/controllers';
import { uploadPack } from '../../support/gitServer';
import { assertInvariants } from '../../support/invariants';
import { armedAgain, buildCluster } from '../../support/rebuilding';
import { phaseOf, untilEvent } from '../../support/run-events';
import { REPOSITORY } from '../../support/stack-files';

const WORKER = 'k8s-work-1';
const NAMESPACE = 'flux-system';
const MANUAL = readFileSync(join(REPOSITORY, 'docs/automation.md'), 'utf8');
const GATE = parse(/```yaml\n(spec:\n[^`]*healthCheckExprs[^`]*)```/.exec(MANUAL)?.[1] ?? '').spec;
/** As the manual of release 0.5.0 has it. Flux takes a namespace without conditions for an error. */
const EARLIER_GATE = JSON.parse(JSON.stringify(GATE).replace('!has(status.conditions) || ', ''));

/** With this interval, Flux does nothing unless the repository changes. */
function kustomization(name: string, spec: object = {}) {
  const sourceRef = { kind: 'GitRepository', name: 'home' };
  return {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name, namespace: NAMESPACE },
    spec: { interval: '1h', path: `./${name}`, prune: true, sourceRef, ...spec },
  };
}

const QUICKLY = { timeout: '30s', retryInterval: '5s' };
const KUSTOMIZATIONS = [
  kustomization('gate', { ...GATE, ...QUICKLY }),
  kustomization('earlier-gate', { ...EARLIER_GATE, ...QUICKLY }),
  kustomization('gated', { dependsOn: [{ name: 'gate' }, { name: 'earlier-gate' }] }),
  kustomization('suspended'),
  kustomization('fragile'),
];

const marker = (name: string, namespace = 'default') => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace },
});

/**
 * Needs a small lab with `ownGitOps`, which is empty or has a cluster that has never had a rollout. Leaves a new cluster. Each test
 * continues the one before. Each Kustomization applies a ConfigMap with the version of the repository.
 */
export function testFlux(engine: EngineLab): void {
  let objects: KubernetesObjectApi;
  let repository: string;
  let server: Server;
  let stopFlux: (() => Promise<void>) | undefined;
  /** The monitor allows no outage of etcd, and an earlier cluster of the lab may have replaced its only control plane. */
  let since: number;

  function commit(version: string, namespaceOfFragile = 'default'): void {
    const write = (file: string, object: object): void => {
      mkdirSync(dirname(join(repository, file)), { recursive: true });
      writeFileSync(join(repository, file), JSON.stringify(object));
    };
    for (const one of KUSTOMIZATIONS) {
      const { name } = one.metadata;
      write(`cluster/${name}.yaml`, one);
      write(`${name}/map.yaml`, {
        ...marker(name, name === 'fragile' ? namespaceOfFragile : undefined),
        data: { version },
      });
    }
    git(repository, 'add', '--all');
    git(repository, 'commit', '--quiet', '--message', version);
  }

  async function installFlux(): Promise<void> {
    const config = await adminConfig(engine);
    objects = KubernetesObjectApi.makeApiClient(config);
    stopFlux = await startFlux(objects, config.exportConfig(), join(dirname(repository), 'flux'));
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/home.git`;
    const source = { apiVersion: 'source.toolkit.fluxcd.io/v1', kind: 'GitRepository' };
    const spec = { url, ref: { branch: 'main' }, interval: '3s' };
    for (const object of [
      { ...source, metadata: { name: 'home', namespace: NAMESPACE }, spec },
      kustomization('cluster'),
    ])
      await applyTo(objects, object);
  }

  const read = (object: KubernetesObject) => objects.read(object as never).catch(() => undefined) as Promise<never>;

  async function versionOf(name: string, namespace?: string): Promise<string | undefined> {
    return ((await read(marker(name, namespace))) as { data: { version: string } } | undefined)?.data.version;
  }

  async function reasonOf(name: string): Promise<string | undefined> {
    const { status }: { status?: { conditions?: { type: string; reason: string }[] } } = await read(
      kustomization(name),
    );
    return status?.conditions?.find(({ type }) => type === 'Ready')?.reason;
  }

  async function becomes(look: () => Promise<unknown>, expected: unknown): Promise<void> {
    for (let second = 0; second < 120 && (await look()) !== expected; second += 1) await sleep(1000);
    assert.equal(await look(), expected);
  }

  before(async () => {
    since = Date.now();
    await buildFlux();
    setKey(engine, 'gitops', undefined);
    setKey(engine, 'cilium.chart', 'lab/charts/cilium');
    for (const key of ['healthTimeout', 'healthTries']) setKey(engine, `rollout.${key}`, undefined);
    setKey(engine, 'rollout.suspendFlux', ['suspended']);
    repository = join(dirname(engine.project), 'home');
    git(dirname(repository), 'init', '--quiet', '--initial-branch', 'main', repository);
    commit('1');
    server = createServer(uploadPack(repository));
    await once(server.listen(0, '127.0.0.1'), 'listening');
  });

  after(async () => {
    await stopFlux?.();
    server?.close().closeAllConnections();
  });

  it('open the gate of a cluster that has never had a rollout', async () => {
    if (clusterVms(engine).length === 0) await buildCluster(engine, 'up');
    // The earlier gate needs the condition of the namespace, which a direct pulumi up does not write.
    else await engine.exits(0, 'up');
    await installFlux();
    await becomes(() => versionOf('gated'), '1');
    const health = await engine.proxOps('health', '--wait');
    assert.equal(health.code, 0, health.output);
  });

  it('hold a commit back during a rollout, and retry what has failed in the drain before it ends', async () => {
    engine.lab.faults.set('pod-never-terminates', WORKER);
    const { finished } = await runUntil(engine, phaseOf(WORKER, 'drain'), 'roll', '--yes', '--replace', WORKER);
    commit('2', 'later');
    await becomes(() => reasonOf('fragile'), 'ReconciliationFailed');
    await becomes(() => reasonOf('gate'), 'HealthCheckFailed');
    assert.equal(await reasonOf('gated'), 'DependencyNotReady');
    assert.deepEqual([await versionOf('gated'), await versionOf('suspended')], ['1', '1']);

    await applyTo(objects, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'later' } });
    engine.lab.faults.clear('pod-never-terminates');
    const { code, output } = await finished;
    assert.equal(code, 0, output);
    assert.equal(await versionOf('fragile', 'later'), '2');
    for (const name of ['gated', 'suspended']) await becomes(() => versionOf(name), '2');
    await assertInvariants(engine, since);
  });

  it('have installed everything behind the gate when a rebuild ends', async () => {
    await stopFlux?.();
    commit('3');
    engine.lab.monitor.disarm();
    const destroyed = await engine.proxOps('destroy', '--yes');
    assert.equal(destroyed.code, 0, destroyed.output);
    // The controllers run outside the cluster. Without a pod of Flux, the rebuild would not know that they are coming.
    const operator = deployment({ name: 'flux-operator', namespace: 'default', image: 'example.org/operator:v1.0.0' });
    writeFileSync(join(engine.project, 'flux.yaml'), JSON.stringify(operator));
    setKey(engine, 'bootstrap', [{ manifest: 'flux.yaml' }]);
    const armed = armedAgain(engine);
    const driver = engine.begin('rebuild', '--yes', '--empty', '--json');
    const finished = engine.finished(driver);
    await Promise.all([armed, untilEvent(driver, { type: 'flux' })]);
    await installFlux();
    const { code, output } = await finished;
    assert.equal(code, 0, output);
    assert.equal(await versionOf('gated'), '3', output);
  });
}

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'yaml';
import { partition } from 'es-toolkit/array/partition';
import { missingCrds } from '../../config/failures/missingCrds';
import type { StackConfig } from '../../config/schema';
import { production, REPOSITORY } from '../support/stack-files';

const SHIPPED = parse(readFileSync(join(REPOSITORY, 'cilium.yaml'), 'utf8')) as object;
const MONITORED = { prometheus: { enabled: true, serviceMonitor: { enabled: true } } };
const CRD = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'podmonitors.monitoring.coreos.com' },
  spec: { group: 'monitoring.coreos.com' },
};

describe('values that need a CRD which a new cluster lacks', () => {
  let directory: string;
  before(() => void (directory = mkdtempSync(join(tmpdir(), 'prox-ops-crds-'))));
  after(() => rmSync(directory, { recursive: true }));

  function found(cilium: object, change: (config: StackConfig) => unknown = () => undefined) {
    writeFileSync(join(directory, 'cilium.yaml'), JSON.stringify({ ...SHIPPED, ...cilium }));
    const config = production();
    change(config);
    const [certain, likely] = partition(missingCrds(config, directory), (one) => one.certain === 'in a new cluster');
    return { certain: certain.map((one) => one.found), likely: likely.map((one) => one.found) };
  }

  it("names none in the shipped values, nor a monitor that Cilium's chart does not create", () => {
    assert.deepEqual(found({}), { certain: [], likely: [] });
    assert.deepEqual(found({ prometheus: { serviceMonitor: { enabled: true } } }), { certain: [], likely: [] });
    assert.deepEqual(found({ gatewayAPI: { enabled: true } }), { certain: [], likely: [] });
  });

  it("is certain of Cilium's monitors, certificates and GatewayClass", () => {
    const hubble = { tls: { auto: { method: 'certmanager' } } };
    const gatewayAPI = { enabled: true, gatewayClass: { create: 'true' } };
    assert.deepEqual(found({ ...MONITORED, hubble, gatewayAPI }).certain.sort(), [
      'gatewayAPI.gatewayClass.create in cilium.yaml',
      'hubble.tls.auto.method in cilium.yaml',
      'prometheus.serviceMonitor.enabled in cilium.yaml',
    ]);
  });

  it('accepts the CRDs from an inline manifest of Talos, and only warns if Talos downloads manifests', () => {
    const patched = (cluster: object) => (config: StackConfig) => (config.talos.patches.controlplane = [{ cluster }]);
    const inlineManifests = [{ name: 'crds', contents: JSON.stringify(CRD) }];
    assert.deepEqual(found(MONITORED, patched({ inlineManifests })), { certain: [], likely: [] });
    assert.deepEqual(found(MONITORED, patched({ extraManifests: ['https://example.org/crds.yaml'] })), {
      certain: [],
      likely: ['prometheus.serviceMonitor.enabled in cilium.yaml'],
    });
  });

  it('warns of a chart of prox-ops:bootstrap, unless an earlier entry has the CRDs', () => {
    writeFileSync(join(directory, 'dns.yaml'), 'metrics: { podMonitor: { create: true } }');
    writeFileSync(join(directory, 'crds.yaml'), JSON.stringify(CRD));
    const chart = { chart: 'oci://example.org/dns', version: '1.0.0', name: 'a', namespace: 'a', values: 'dns.yaml' };
    const crds = { manifest: 'crds.yaml' };
    const likely = (...entries: object[]) => found({}, (config) => (config.bootstrap = entries)).likely;
    assert.deepEqual(likely(chart, crds), ['metrics.podMonitor.create in dns.yaml']);
    assert.deepEqual(likely(crds, chart), []);
  });
});

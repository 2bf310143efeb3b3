import { patchedMachines } from './machine';
import { Problem } from '../problem';
import { valueAt, type Mapping } from '../reading/values';
import type { StackConfig } from '../schema';
import { readEntry } from '../addOns/bootstrap';
import { ciliumValues } from '../addOns/ciliumRelease';
import { settingsOf } from '../patches/layers';

/** A Helm value that makes a chart create an object of a custom kind. */
interface CrdUse {
  path: string;
  /** API group of the kind. */
  group: string;
  /** Whether the chart is known to create the object. Others may first look whether the cluster has the kind. */
  isCertain: boolean;
}

const MONITORING = 'monitoring.coreos.com';

/** Keys by which charts usually switch on the objects of the Prometheus operator. */
const MONITOR_KEY = /^((service|pod)Monitor|prometheusRule)s?$/i;

/** For each such value of Cilium's chart: the switches that must also be on, with their defaults. */
const CILIUM_CONDITIONS: Record<string, Record<string, boolean>> = {
  'prometheus.serviceMonitor.enabled': { 'prometheus.enabled': false },
  'operator.prometheus.serviceMonitor.enabled': { 'operator.prometheus.enabled': true },
  'envoy.prometheus.serviceMonitor.enabled': { 'envoy.prometheus.enabled': true, 'envoy.enabled': true },
  'hubble.relay.prometheus.serviceMonitor.enabled': {
    'hubble.relay.prometheus.enabled': false,
    'hubble.relay.enabled': false,
  },
  'hubble.tls.auto.method': { 'hubble.enabled': true, 'hubble.tls.enabled': true, 'hubble.tls.auto.enabled': true },
  'gatewayAPI.gatewayClass.create': { 'gatewayAPI.enabled': false },
};

/** Values of the first build's charts that need a CRD which nothing installs before them. @param directory of the stack file. */
export function missingCrds(config: StackConfig, directory: string): Problem[] {
  const found: Problem[] = [];
  const { cilium, bootstrap = [] } = config;
  const ofCilium = ciliumUses(ciliumValues(config, directory) ?? {});
  if (ofCilium.length === 0 && bootstrap.length === 0) return found;
  const { inline, hasDownloads } = talosManifests(config);
  let installed = inline;
  for (const use of ofCilium.filter(({ group }) => !installed.includes(group))) {
    const remedy =
      'Turn it off in that file, and let Flux or Argo CD turn it on. Or set cluster.cni to none, and list the CRDs ' +
      'and then Cilium in prox-ops:bootstrap.';
    const isCertain = use.isCertain && !hasDownloads;
    found.push(problemOf(['cilium', 'values'], 'Cilium', cilium?.values ?? '', { ...use, isCertain }, remedy));
  }
  for (const [index, entry] of bootstrap.entries()) {
    const { objects, values } = readEntry(entry, index, directory);
    const groups = objects.map((object) => valueAt(object, ['spec', 'group']));
    installed += ` ${groups.join(' ')} ${/prometheus/.test(entry.chart ?? '') ? MONITORING : ''}`;
    for (const use of monitorUses(values).filter(({ group }) => !installed.includes(group))) {
      const remedy = 'Turn it off in that file, or list the CRDs before this entry.';
      found.push(problemOf(['bootstrap', index, 'values'], entry.name ?? '', entry.values ?? '', use, remedy));
    }
  }
  return found;
}

function problemOf(at: PropertyKey[], product: string, file: string, use: CrdUse, remedy: string): Problem {
  const { path, group, isCertain } = use;
  const sentence =
    `A new cluster ${isCertain ? 'cannot' : 'may fail to'} install ${product}, because ${path} in ${file} needs the CRDs ` +
    `of ${group}, and nothing installs them before it.`;
  const certain = isCertain ? 'in a new cluster' : 'possibly in a new cluster';
  return new Problem(at, `the CRDs of ${group} before ${product}`, `${path} in ${file}`, sentence, { certain, remedy });
}

function ciliumUses(values: Mapping): CrdUse[] {
  const valueOf = (path: string): unknown => valueAt(values, path.split('.'));
  const others = [
    { path: 'hubble.tls.auto.method', value: 'certmanager', group: 'cert-manager.io' },
    { path: 'gatewayAPI.gatewayClass.create', value: 'true', group: 'gateway.networking.k8s.io' },
  ].filter(({ path, value }) => String(valueOf(path)) === value);
  return [...monitorUses(values), ...others].flatMap(({ path, group }) => {
    const conditions = CILIUM_CONDITIONS[path];
    const isOn = Object.entries(conditions ?? {}).every(([key, byDefault]) => Boolean(valueOf(key) ?? byDefault));
    return isOn ? { path, group, isCertain: conditions !== undefined } : [];
  });
}

function monitorUses(values: Mapping): CrdUse[] {
  return settingsOf(values).flatMap(([at, value]) => {
    const [key = '', above = ''] = at.toReversed();
    const switched = ['enabled', 'enable', 'create'].includes(key) ? above : key;
    return value === true && MONITOR_KEY.test(switched)
      ? { path: at.join('.'), group: MONITORING, isCertain: false }
      : [];
  });
}

/** What Talos applies before any add-on. The content of a download is not known. */
function talosManifests(config: StackConfig): { inline: string; hasDownloads: boolean } {
  const documents = patchedMachines(config).flatMap((machine) => machine.documents);
  const text = JSON.stringify(documents);
  const isEncrypted = text.includes('"secure":');
  return { inline: text, hasDownloads: isEncrypted || /"(extraManifests|KubeExternalManifestConfig)"/.test(text) };
}

import { pickBy } from 'es-toolkit/object/pickBy';
import { parse } from 'yaml';
import type { Kubernetes } from '../../clients/kubernetes.js';
import type { KubeObject } from '../../clients/kubernetesObjects.js';
import { orUndefined } from '../../runtime/errors.js';
import { person } from '../../runtime/findings/ways.js';
import type { Notice, Setting, SettingStore } from '../../storage/backend.js';
import { DRAIN_POLICY, type LonghornDrain, replicasMovedBy } from './drainPolicy.js';
import { LONGHORN_API, NAME, type LonghornObjects, type LonghornVolume, type SettingObject } from './objects.js';
import { mapping } from '../../runtime/values.js';

/** Longhorn makes a new copy elsewhere after this time. While a node is away, we raise it from the usual 600 s to an hour. */
const REPLENISHMENT = { name: 'replica-replenishment-wait-interval', seconds: 3_600 };
/** Longhorn deletes a failed replica after this time. We raise it from the chart's 30 minutes, so that the node's replicas stay. */
const STALE_MINUTES = 2_880;
/** Has the chart's `defaultSettings`. Each manager that starts writes them to the settings again. */
const CHART_VALUES = 'longhorn-default-setting';

export const longhornSettings: SettingStore = {
  restoresItself: true,
  readSetting: async ({ kubernetes }, setting) => {
    const found = await kubernetes.get<SettingObject & LonghornVolume>(pathOf(setting));
    return isGlobal(setting) ? found?.value : found && String(found.spec?.staleReplicaTimeout ?? 0);
  },
  writeSetting: async ({ kubernetes }, setting, value) => {
    const change = isGlobal(setting) ? { value } : { spec: { staleReplicaTimeout: Number(value) } };
    await kubernetes.patch(pathOf(setting), change);
  },
};

type SettingPath = `${typeof LONGHORN_API}/namespaces/${string}/${'settings' | 'volumes'}/${string}`;

/** We change the `value` of one of Longhorn's global settings, or the `staleReplicaTimeout` of a volume. */
function isGlobal({ key }: Setting): boolean {
  return key === 'value';
}

function pathOf(setting: Setting): SettingPath {
  const [namespace = '', name = ''] = setting.object.split('/');
  return `${LONGHORN_API}/namespaces/${namespace}/${isGlobal(setting) ? 'settings' : 'volumes'}/${name}`;
}

/** What to change while the node is away. */
export function settingsFor(
  { fates, isKept, overridesPolicy, policy }: LonghornDrain,
  objects: LonghornObjects,
): Setting[] {
  const named = (name: string): SettingObject[] => objects.settings.filter(({ metadata }) => metadata.name === name);
  const drainPolicy = overridesPolicy ? named(DRAIN_POLICY).map((found) => settingOf(found, 'value', policy)) : [];
  if (!isKept || fates.length === 0) return drainPolicy;
  const onNode = new Set(fates.map(({ volume }) => volume));
  const interval = named(REPLENISHMENT.name).filter(({ value }) => Number(value) < REPLENISHMENT.seconds);
  const volumes = objects.volumes.filter((volume) => onNode.has(volume.metadata.name) && dropsReplicasEarly(volume));
  return [
    ...interval.map((found) => settingOf(found, 'value', REPLENISHMENT.seconds)),
    ...drainPolicy,
    ...volumes.map((found) => settingOf(found, 'staleReplicaTimeout', STALE_MINUTES)),
  ];
}

/** With the timeout 0, Longhorn keeps a failed replica for ever. */
function dropsReplicasEarly({ spec }: LonghornVolume): boolean {
  const minutes = spec?.staleReplicaTimeout ?? 0;
  return minutes > 0 && minutes < STALE_MINUTES;
}

function settingOf({ metadata }: KubeObject, key: string, away: string | number): Setting {
  return { system: NAME, object: `${metadata.namespace}/${metadata.name}`, key, away: String(away) };
}

/** The values of the chart by the name of their setting. Longhorn ignores a text that is not YAML, too. */
export async function readChartValues(
  kubernetes: Kubernetes,
  [setting]: SettingObject[],
): Promise<Record<string, string>> {
  if (!setting) return {};
  const path = `/api/v1/namespaces/${setting.metadata.namespace ?? ''}/configmaps` as const;
  const query = { fieldSelector: `metadata.name=${CHART_VALUES}` };
  const [found] = (await kubernetes.list<KubeObject & { data?: Record<string, string> }>(path, query)) ?? [];
  const text = found?.data?.['default-setting.yaml'] ?? '';
  const values = orUndefined((): unknown => parse(text, { schema: 'failsafe', logLevel: 'error' }));
  return pickBy(mapping(values), (value) => typeof value === 'string' && value !== '') as Record<string, string>;
}

/**
 * Warns if a Longhorn manager that restarts would reset a setting that we change to the value of the chart. The ConfigMap is
 * not changed: Helm owns it, and would report a conflict with our write at its next upgrade.
 */
export function chartResetWarnings(
  { fates, isKept, overridesPolicy }: LonghornDrain,
  { chartValues }: LonghornObjects,
): Notice[] {
  const { [REPLENISHMENT.name]: seconds, [DRAIN_POLICY]: policy } = chartValues;
  const notice = (name: string, effect: string, key: string): Notice => ({
    code: 'longhorn-value-from-helm',
    object: `Longhorn setting ${name}`,
    message: `${effect}, because its Helm chart sets ${name} to ${chartValues[name]}. Each manager that starts restores that value.`,
    next: person(
      `No data is lost. To avoid the copies, remove defaultSettings.${key} from the chart's values. The setting keeps its value.`,
    ),
  });
  const found: Notice[] = [];
  if (isKept && fates.length > 0 && Number(seconds) < REPLENISHMENT.seconds) {
    const effect = `Longhorn will copy whole volumes to other nodes if a node is away for more than ${seconds} s`;
    found.push(notice(REPLENISHMENT.name, effect, 'replicaReplenishmentWaitInterval'));
  }
  if (overridesPolicy && replicasMovedBy(policy) !== 'none')
    found.push(
      notice(DRAIN_POLICY, 'Longhorn may copy replicas away from a node that returns with its disk', 'nodeDrainPolicy'),
    );
  return found;
}

import { existsSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { familyOf } from '../values/ip';
import { ConfigError, Problem } from '../problem';
import type { StackConfig } from '../schema';
import { isMapping, valueAt, type Mapping } from '../reading/values';
import { kubernetesValues } from '../reading/patchText';
import { keptFile } from '../reading/keptFiles';
import { readTextFile, Unreadable } from '../reading/textFile';

/** Chart and values of the first Cilium. */
export interface CiliumRelease {
  /** For a local chart, the path from the working directory. */
  chart: string;
  version?: string;
  values: Mapping;
}

/** A value without which Cilium does not start on Talos. */
interface Needed {
  path: string;
  expected: string;
  isRight: (value: unknown) => boolean;
}

const LOADS_MODULES = 'SYS_MODULE';

const NEEDED: Needed[] = [
  {
    path: 'k8sServiceHost',
    expected: 'localhost (KubePrism), because the API has no service address before Cilium runs',
    isRight: (value) => typeof value === 'string' && value !== '',
  },
  {
    path: 'k8sServicePort',
    expected: '7445 (KubePrism)',
    isRight: (value) => value !== undefined && value !== '',
  },
  ...['ciliumAgent', 'cleanCiliumState'].map((container) => ({
    path: `securityContext.capabilities.${container}`,
    expected: `a list without ${LOADS_MODULES}, because Talos lets no pod load kernel modules`,
    isRight: (value: unknown) => Array.isArray(value) && !value.includes(LOADS_MODULES),
  })),
];

/** Whether the pods of a cluster have each address family, by its key in Cilium's values. */
export function podFamilies({ subnet, ipv6 }: StackConfig['cluster']): Record<'ipv4' | 'ipv6', boolean> {
  const family = familyOf(subnet);
  return { ipv4: family === 4, ipv6: family === 6 || ipv6 !== undefined };
}

/** If Kubernetes assigns the pod networks, Cilium waits until its node has one of each family that is enabled. */
function neededFamilies(cluster: StackConfig['cluster'], values: Mapping): Needed[] {
  if (valueAt(values, ['ipam', 'mode']) !== 'kubernetes') return [];
  const absent = Object.entries(podFamilies(cluster)).filter(([, has]) => !has);
  return absent.map(([key]) => ({
    path: `${key}.enabled`,
    expected: 'false, as for the pods of this cluster',
    isRight: (value = key === 'ipv4') => String(value) === 'false',
  }));
}

/**
 * The first Cilium; undefined if prox-ops does not install it.
 * @param directory of the stack file. @throws ConfigError with all problems.
 */
export function ciliumRelease(config: StackConfig, directory: string): CiliumRelease | undefined {
  const { values, problems } = inspectFiles(config, directory);
  if (problems.length > 0) throw new ConfigError(problems);
  if (!values || !config.cilium) return undefined;
  const { chart, version } = config.cilium;
  const found = isPath(chart) ? relative(process.cwd(), resolve(directory, chart)) : chart;
  return { chart: found, ...(version !== undefined && { version }), values: withOperators(values, config) };
}

/** The chart runs two operators on different nodes. With one node, the second would be Pending forever. */
function withOperators(values: Mapping, { nodes }: StackConfig): Mapping {
  if (Object.keys(nodes).length > 1) return values;
  return { ...values, operator: { replicas: 1, ...(isMapping(values.operator) && values.operator) } };
}

/** Problems in the files that `prox-ops:cilium` names. Only an installation reads them, so they must not stop a rollout. */
export function ciliumFileProblems(config: StackConfig, directory: string): Problem[] {
  return inspectFiles(config, directory).problems;
}

/** Undefined if prox-ops does not install Cilium, or cannot read its values. */
export function ciliumValues(config: StackConfig, directory: string): Mapping | undefined {
  return inspectFiles(config, directory).values;
}

function inspectFiles({ cluster, cilium }: StackConfig, directory: string): { values?: Mapping; problems: Problem[] } {
  if (cluster.cni !== 'cilium' || !cilium) return { problems: [] };
  const missing = isPath(cilium.chart) && !existsSync(resolve(directory, cilium.chart));
  const problems = missing ? [new Problem(['cilium', 'chart'], 'a chart at this path', `no ${cilium.chart}`)] : [];
  const values = readValues(cilium.values, directory);
  if (values instanceof Problem) return { problems: [...problems, values] };
  const needed = [...NEEDED, ...neededFamilies(cluster, values)];
  return { values, problems: [...problems, ...missingValues(needed, values, cilium.values)] };
}

function isPath(chart: string): boolean {
  return !/^(oci|https?):/.test(chart);
}

/** Helm keeps a release with its values in one Secret. */
const MOST_MIB = 1;

function readValues(file: string, directory: string): Mapping | Problem {
  try {
    const text = readTextFile(keptFile(resolve(directory, file)), 'a readable file', MOST_MIB);
    const [values, ...others] = kubernetesValues(text);
    if (others.length > 0) throw new Unreadable('one YAML document', 'several');
    return isMapping(values) ? values : new Problem(['cilium', 'values'], 'Helm values', `${file} without any`);
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error;
    const { expected, found, sentence } = error;
    return new Problem(['cilium', 'values'], expected, `${file}: ${found}`, sentence && `${file}: ${sentence}`);
  }
}

function* missingValues(needed: Needed[], values: Mapping, file: string): Generator<Problem> {
  for (const { path, expected, isRight } of needed) {
    const value = valueAt(values, path.split('.'));
    if (isRight(value)) continue;
    const found = value === undefined ? 'none' : JSON.stringify(value);
    const cause = value === undefined ? `does not set ${path}` : `sets ${path} to ${found}`;
    const sentence = `Cilium would not work, because ${file} ${cause}. Set it to ${expected}.`;
    yield new Problem(['cilium', 'values'], `${path} in ${file} to be ${expected}`, found, sentence);
  }
}

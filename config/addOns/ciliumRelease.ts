import { existsSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { ConfigError, Problem } from '../problem';
import type { StackConfig } from '../schema';
import { isMapping, type Mapping } from '../reading/values';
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
  return values instanceof Problem ? { problems: [...problems, values] } : { values, problems };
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

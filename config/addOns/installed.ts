import type { StackConfig } from '../schema';

/** The parts of `prox-ops:automation` that are installed in the cluster itself. */
export function installedAutomation(automation: StackConfig['automation']): StackConfig['automation'] {
  const { trigger, ...others } = automation;
  return trigger?.managementCluster === true ? others : automation;
}

/** The installed parts that run rollouts in pods. */
export function rolloutFeatures(automation: StackConfig['automation']): ('runners' | 'trigger')[] {
  return (['runners', 'trigger'] as const).filter((name) => installedAutomation(automation)[name] !== undefined);
}

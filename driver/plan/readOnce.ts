import type { TalosCli } from '@prox-ops/operations/clients/talos';
import type { BootReader } from '@prox-ops/operations/node/nextBoot';
import { remembered } from '../run/remembered';

/** The machine configurations that one plan has read, by address. They have secrets. */
export type ReadConfigurations = Map<string, ReturnType<TalosCli['machineConfigurations']>>;

type PlanReader = BootReader & Pick<TalosCli, 'extensions' | 'machineConfigurations'>;

/** A client that asks each machine only once for its configurations. Steps must not use it, because they change them. */
export function readingOnce(talos: TalosCli, read: ReadConfigurations = new Map()): PlanReader {
  const machineConfigurations: PlanReader['machineConfigurations'] = (address) =>
    remembered(read, address, () => talos.machineConfigurations(address));
  return {
    machineConfigurations,
    machineConfiguration: async (address, which) => {
      const { active, stored = active } = await machineConfigurations(address);
      return which === 'stored' ? stored : active;
    },
    extensions: (address) => talos.extensions(address),
    volumes: (address) => talos.volumes(address),
    version: (address) => talos.version(address),
  };
}

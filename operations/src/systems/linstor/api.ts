import { type Read, tryRead } from '../../runtime/read.js';
import type { StorageApi, StorageApiReport } from '../../storage/definition.js';
import { CONTROLLER_NAME, leftoverSatellites, replicaCauses, satelliteCauses, silentController } from './causes.js';
import { LINSTOR } from './linstor.js';
import { readView } from './placement.js';
import { diskfulOn, faults, type Satellites } from './rules.js';

export const linstorApi: StorageApi = {
  isGuarded: ({ linstorGuardEnabled }) => linstorGuardEnabled,
  report: async (view) => {
    const { linstor } = view.session;
    return linstor && linstorReport(await tryRead(() => view.once(readView, linstor)));
  },
  countReplicas: async ({ linstor }, node) => diskfulOn((await linstor?.resources()) ?? [], node).length,
};

export function linstorReport(answer: Read<Satellites>): StorageApiReport {
  const about = { system: LINSTOR, api: CONTROLLER_NAME };
  if ('trouble' in answer) return { ...about, state: answer, causes: () => [silentController(answer.trouble)] };
  const view = answer.value;
  const nodesWith = (fits: (status: string) => boolean): string[] =>
    view.nodes.filter(({ connection_status: status }) => fits(status)).map(({ name }) => name.toLowerCase());
  const value = {
    faultyReplicas: faults(view.resources),
    unconnectedNodes: nodesWith((status) => status !== 'ONLINE'),
    offlineNodes: nodesWith((status) => status === 'OFFLINE'),
  };
  return {
    ...about,
    state: { value },
    causes: (away) => [
      ...satelliteCauses(view, away),
      ...replicaCauses(view, away).filter(({ cause }) => cause.kind !== 'satellite offline'),
      ...leftoverSatellites(view, away),
    ],
  };
}

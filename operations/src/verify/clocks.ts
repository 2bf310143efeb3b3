import { type Check, verdict } from '../cluster/check.js';
import type { ExpectedCluster } from './expected.js';
import { type Machines, nodeProblems } from './machines.js';
import { counted } from '../runtime/words.js';

/** Milliseconds. etcd and certificates tolerate more, but then the node does not synchronise with its time server. */
const MOST = 1_000;

export function clocksCheck({ nodes }: ExpectedCluster, machines: Machines): Check {
  return {
    id: 'clocks',
    describe: `every node's clock differs by at most ${MOST / 1000} s from its time server`,
    how: 'talosctl time of every node',
    run: async () => {
      const clocks = await machines.clocks();
      let largest = 0;
      const problems = nodeProblems(nodes, clocks, 'has the wrong time', (_, { machine, reference, server }) => {
        const skew = Math.abs(machine - reference);
        largest = Math.max(largest, skew);
        return skew > MOST ? [`${(skew / 1000).toFixed(1)} s off ${server}`] : [];
      });
      return verdict(problems, 'synchronised clocks', `${counted(nodes.length, 'clock')}, at most ${largest} ms off`);
    },
  };
}

import assert from 'node:assert/strict';
import { SimulatedHistory } from '../../../simulation/histories/simulatedSite';

const OLD = 'v1.12.4';
const RELEASES = { patch: 'v1.12.8', minor: 'v1.13.0' };

describe('the way back from a bad release, with the policies', () => {
  for (const [kind, talos] of Object.entries(RELEASES))
    for (const planes of ['one control plane', 'three control planes'])
      for (const place of ['first', 'last'])
        for (const way of ['automatically', 'by the command'])
          it(`reverts a ${kind} release on the ${place} node ${way}, with ${planes}`, async () => {
            const story: string[] = [];
            const history = new SimulatedHistory(true, story, undefined, planes.startsWith('one'));
            const { events, world } = history.site;
            const expect = async (exitCode: number, ...args: string[]): Promise<void> => {
              const ended = await history.run(args);
              assert.deepEqual([ended.exitCode, history.violations()], [exitCode, []], story.slice(-12).join('\n'));
            };
            await expect(0, 'release', talos, '--kubernetes', 'v1.34.1');
            const { nodes } = (await history.plan())!;
            const names = nodes.map(({ name }) => name);
            const { name: node, action } = nodes.at(place === 'first' ? 0 : -1)!;
            const push = events.push.bind(events);
            events.push = (event) => {
              if (way === 'automatically' && event.type === 'node.started' && event.node === node) {
                if (action === 'replace') history.spoilNextMachine();
                else world.machines.nextDefect = 'kubelet';
                events.push = push;
              }
              return push(event);
            };

            if (way === 'automatically') await expect(3, 'roll');
            else {
              // As a script's `afterNode` does, it ends the run before its last update.
              const whyStopAfterNode = ({ name }: { name: string }) =>
                Promise.resolve(name === node ? 'the shop is down' : undefined);
              const { result } = history.site.roll('laptop', { nodes: names, whyStopAfterNode });
              assert.equal(await world.clock.run(result, 48 * 3_600_000), 'exit code 130');
              await expect(0, 'rollback', node);
            }

            const releases = Object.entries(await history.nodes()).map(([name, one]) => [name, one.talos]);
            const isNew = (name: string): boolean => place === 'last' && name !== node;
            assert.deepEqual(
              Object.fromEntries(releases),
              Object.fromEntries(names.map((name) => [name, isNew(name) ? talos : OLD])),
            );
            assert.deepEqual(history.site.unhealthy(), []);
          });
});

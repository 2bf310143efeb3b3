import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { EngineModel, type Goal, type Provider } from './model';
import { CHAIN, SCENARIOS, type Recorded, type Update } from './scenarios';

/** Written by test/programs/engineModel.test.ts, which compares them with the real engine. */
const RECORDINGS = JSON.parse(readFileSync(join(__dirname, 'recordings.json'), 'utf8')) as Record<string, Recorded[]>;

/** Runs the same updates with the model of the engine. */
async function modelled(updates: Update[]): Promise<Recorded[]> {
  let entries: EngineModel['entries'] = [];
  let pending: EngineModel['pending'] = [];
  const found: Recorded[] = [];
  for (const update of updates) {
    const work: string[] = [];
    let kill = (): void => undefined;
    const killed = new Promise<never>((_, reject) => (kill = () => reject(new Error('killed'))));
    killed.catch(() => undefined);
    const model = new EngineModel(entries, pending, {
      show: () => undefined,
      work: (_label, act) => act(),
      mayContinue: () => true,
    });
    const provider = (name: string): Provider => ({
      diff: (olds, news) => (['image', 'vm'].some((key) => olds[key] !== news[key]) ? 'replace' : 'same'),
      create: () => begin('create', name).then(() => ({ id: `${name}-${update.image}` })),
      delete: () => begin('delete', name),
    });
    const begin = async (kind: 'create' | 'delete', name: string): Promise<void> => {
      work.push(`${kind} ${name}`);
      if (update.fails === `${kind} ${name}`) throw new Error('failed on request');
      if (update.killedIn !== `${kind} ${name}`) return;
      kill();
      await new Promise(() => undefined);
    };
    const goals = CHAIN.map((name): Goal => {
      const common = { urn: name, type: 'Recorded', provider: provider(name) };
      return name === 'vm'
        ? { ...common, inputs: { image: update.image } }
        : { ...common, inputs: {}, ids: { vm: 'vm' } };
    });
    const ok = await Promise.race([model.update(goals), killed]).then(
      () => true,
      () => false,
    );
    ({ entries, pending } = model);
    const state = CHAIN.filter((name) => model.find(name)).map(
      (name) => `${name}${model.find(name)?.pendingReplacement === true ? ' deleted' : ''}`,
    );
    const left = pending.map(({ type, resource }) => `${type} ${resource.urn}`);
    found.push({ ...update, ok, work, state, pending: left });
  }
  return found;
}

describe("the model of Pulumi's engine", () => {
  for (const [name, updates] of Object.entries(SCENARIOS))
    it(`${name} like the real engine`, async () => assert.deepEqual(await modelled(updates), RECORDINGS[name]));
});

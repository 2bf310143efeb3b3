import assert from 'node:assert/strict';
import { ProxmoxHistory } from '../../simulation/histories/proxmoxHistory';
import { product, viewOf } from '../../simulation/product';

const { readPlan } = product('build/driver/plan/readPlan');
const { planRoll } = product('build/driver/plan/rollPlan');
const { readRolloutContext } = product('build/driver/plan/rolloutContext');
const { planText } = product('build/driver/show/planView');

describe('a node whose run was killed at the deletion of its VM', () => {
  it('loses that VM in the status and in the plan only once Proxmox has deleted it', async () => {
    const history = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' });
    const { site } = history;
    const phases = () => site.events.flatMap((event) => (event.type === 'phase.started' ? event.phase : []));
    const [replace, before] = [['roll', '--replace', 'w2'], phases().length];
    await history.run(replace);
    await history.run(replace, phases().slice(before).indexOf('delete VM') + 1);
    assert.equal(phases().at(-1), 'delete VM');
    const shown = async (): Promise<string> => {
      const plan = await history.read('plan', async ({ stack }) => {
        const previewed = await planRoll(viewOf(stack), undefined, undefined, ['w2']);
        return planText(await readPlan(stack, previewed, await readRolloutContext(viewOf(stack)), {}));
      });
      return `${(await history.readStatus()).printed}\n${plan}`;
    };
    assert.match(await shown(), /^(?![^]*no VM)[^]*The VM of w2 will be deleted/);

    const { vmId } = site.world.machines.of('w2')!;
    assert.equal((await history.shell(['qm', 'destroy', String(vmId)], undefined)).output, '');
    assert.match(await shown(), /^(?![^]*will be deleted)[^]*w2 .* no VM [^]*w2 .* replace/);
  });
});

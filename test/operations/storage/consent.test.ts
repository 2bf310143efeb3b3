import assert from 'node:assert/strict';
import { admitting, LivedIn, writing } from './livedIn';

describe('the line that accepts a loss', () => {
  let home: LivedIn;

  beforeEach(() => {
    home = new LivedIn();
  });

  const volume = (uid: string): void => {
    home.volume('photos', { hostPath: { path: '/var/photos' }, ...admitting('w1') });
    home.world.kubernetes.at('/api/v1/persistentvolumes/pv-photos').metadata.uid = uid;
  };
  const directory = (): void => home.world.pod('hub', 'w1', { spec: writing('/var/hub') });
  const newMachine = (): void => void (home.world.kubernetes.at('/api/v1/nodes/w1').status.nodeInfo.machineID = 'next');

  async function paste(): Promise<void> {
    home.world.set({ expendableVolumes: (await home.findings()).flatMap(({ lost = [] }) => lost) });
    assert.doesNotMatch(await home.plan(), /blocker/);
  }

  const successors: [string, () => void, () => void][] = [
    ['a new volume of the same claim', () => volume('first'), () => volume('second')],
    ['the same volume on the next VM, where it was filled again', () => volume('first'), newMachine],
    ['the same directory on the next VM', directory, newMachine],
  ];
  for (const [title, before, after] of successors)
    it(`does not cover ${title}`, async () => {
      before();
      await paste();
      after();
      await home.refuses('last-copy', {}, /has this name, but with the id of other data/);
      await paste();
      await home.firstStep();
    });

  it('does not cover a VM from a backup, if it was printed while that VM was gone', async () => {
    volume('first');
    home.world.set({ goneNodes: ['w1'] });
    await paste();
    home.world.set({ goneNodes: [] });
    await home.refuses('last-copy');
    await paste();
    home.world.set({ goneNodes: ['w1'] });
    assert.doesNotMatch(await home.plan(), /blocker/);
  });

  it('is refused without its id, and the blocker has the right line', async () => {
    volume('first');
    home.world.set({ expendableVolumes: ['default/photos'] });
    await home.refuses('last-copy', {}, /Remove default\/photos from [^]*\['default\/photos@\w{8}'\]/);
  });

  it('still holds for the new VM of a node that has not returned to service', async () => {
    volume('first');
    await paste();
    await home.firstStep();
    newMachine();
    await home.firstStep();
  });

  it('is not needed for later objects if the owner writes a pattern', async () => {
    volume('first');
    home.world.set({ expendableVolumes: ['default/photos@*'] });
    volume('second');
    newMachine();
    await home.firstStep();
  });
});

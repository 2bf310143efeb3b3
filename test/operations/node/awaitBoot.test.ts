import assert from 'node:assert/strict';
import { awaitBoot } from '../../../operations/src/node/awaitBoot';
import { VirtualClock } from '../support/virtualClock';

describe('the wait for a new machine', () => {
  /** @returns the milliseconds that it waits for a machine that answers after `boot`. */
  async function waited(boot: number, env = {}): Promise<number> {
    const clock = new VirtualClock();
    const accepts = (address: string, port: number) =>
      Promise.resolve(`${address}:${port}` === '10.0.0.5:50000' && clock.elapsed() >= boot);
    await clock.run(awaitBoot('10.0.0.5', 60, { clock, accepts, env }));
    return clock.elapsed();
  }

  it('ends right after its Talos API has opened', async () => assert.equal(await waited(18_100), 18_200));

  it('ends without an error if it never opens', async () => assert.equal(await waited(Infinity), 60_000));

  it('is left out behind a proxy', async () => assert.equal(await waited(Infinity, { HTTPS_PROXY: 'proxy:3128' }), 0));

  it('is left out if only one of the two proxy variables is empty', async () =>
    assert.equal(await waited(Infinity, { HTTPS_PROXY: '', https_proxy: 'proxy:3128' }), 0));
});

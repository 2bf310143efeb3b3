import assert from 'node:assert/strict';
import { awaitRestartedControlPlanes } from '../../../../driver/features/secrets/restartedControlPlanes';

const NODES = ['c1', 'c2'].map((name) => ({ name, address: `${name}.test` }));
const COMPONENTS = ['kube-apiserver', 'kube-controller-manager'];
const annotated = (name: string, version: string) => ({ name, annotations: { 'talos.dev/secrets-version': version } });

describe('the wait for the control planes after a rotation of the CA', () => {
  type Running = { version?: string; isReady?: boolean };

  /** @param at how a static pod runs after so many seconds. Talos has defined version 4. */
  async function wait(at: (seconds: number, pod: string) => Running, silentTalos = '') {
    let time = 0;
    const clock = { now: () => time, elapsed: () => time, delay: async (ms: number) => void (time += ms) };
    const mirror = (name: string) => {
      const { version = '4', isReady = true } = at(time / 1000, name);
      const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }];
      return { metadata: annotated(name, version), status: { phase: 'Running', conditions } };
    };
    const list = async () => NODES.flatMap(({ name }) => COMPONENTS.map((one) => mirror(`${one}-${name}`)));
    const staticPods = async (address: string) =>
      address === silentTalos ? assert.fail('timeout') : COMPONENTS.map((name) => ({ metadata: annotated(name, '4') }));
    const clients = { talos: { staticPods }, kubernetes: { list: list as never } };
    const warning = await awaitRestartedControlPlanes(clients, NODES, { clock, timeout: 180_000 });
    return { warning, seconds: time / 1000 };
  }

  it('continues while an API server with the previous secrets answers, and through its restart', async () => {
    const { warning, seconds } = await wait((now, pod) => {
      if (now >= 40 && now < 50) assert.fail('ECONNREFUSED');
      return pod === 'kube-apiserver-c2' ? { version: now < 40 ? '3' : '4', isReady: now < 40 || now >= 60 } : {};
    });
    assert.equal(warning, undefined);
    assert.ok(seconds >= 60 && seconds <= 62, String(seconds));
  });

  it('warns against a restart when the time has run out, and names the node and what it lacks', async () => {
    const late = await wait((_now, pod) => ({ isReady: pod !== 'kube-controller-manager-c1' }));
    assert.match(late.warning ?? '', /within 180 s: on c1, kube-controller-manager does not serve.*Restart no node/);
    assert.match((await wait(() => ({}), 'c2.test')).warning ?? '', /on c2, Talos does not answer \(timeout\)/);
  });
});

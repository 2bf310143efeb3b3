import assert from 'node:assert/strict';
import { assertPermitted, PERMISSIONS } from '@prox-ops/operations/clients/permissions';
import { awaitPublishedCa } from '../../../../driver/features/secrets/publishedCa';

const pem = (text: string) => `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----\n`;
const [OLD, NEW] = [pem('b2xk'), pem('bmV3')];

describe('the wait for the CA that new pods get', () => {
  /** @param at what the namespaces have after so many seconds. */
  async function wait(at: (seconds: number) => Record<string, string>) {
    let time = 0;
    const clock = { now: () => time, elapsed: () => time, delay: async (ms: number) => void (time += ms) };
    const list = async (path: string) => {
      assertPermitted('list', path);
      return Object.entries(at(time / 1000)).map(([namespace, ca]) => ({
        metadata: { name: 'kube-root-ca.crt', namespace },
        data: { 'ca.crt': ca },
      }));
    };
    const ca = Buffer.from(NEW).toString('base64');
    const warning = await awaitPublishedCa({ list: list as never }, ca, { clock, timeout: 180_000 });
    return { warning, seconds: time / 1000 };
  }

  it('ends once every namespace has it, also together with another CA', async () => {
    const { warning, seconds } = await wait((now) => ({
      'kube-system': now < 10 ? OLD : NEW,
      cilium: now < 40 ? OLD : OLD + NEW,
    }));
    assert.equal(warning, undefined);
    assert.ok(seconds >= 40 && seconds <= 42, String(seconds));
  });

  it('outlasts a restart of the API server', async () => {
    const { warning, seconds } = await wait((now) => (now < 30 ? assert.fail('ECONNREFUSED') : { default: NEW }));
    assert.equal(warning, undefined);
    assert.ok(seconds >= 30 && seconds <= 32, String(seconds));
  });

  it('does not end while no namespace has the ConfigMap', async () => {
    const { warning, seconds } = await wait((now) => (now < 20 ? {} : { default: NEW }));
    assert.equal(warning, undefined);
    assert.ok(seconds >= 20 && seconds <= 22, String(seconds));
  });

  it('warns against a restart when the time has run out, and names the namespace or the silence', async () => {
    const late = await wait(() => ({ default: NEW, 'kube-system': OLD }));
    assert.match(
      late.warning ?? '',
      /after 180 s, the ConfigMap kube-root-ca\.crt lacks the new CA in kube-system\. Before you restart/,
    );
    const silent = await wait(() => assert.fail('ECONNREFUSED'));
    assert.match(silent.warning ?? '', /the Kubernetes API does not answer.*Before you restart a node/);
  });

  it("does not let the driver's role read further ConfigMaps", () => {
    const names = PERMISSIONS.filter(({ resource }) => resource === 'configmaps').map(({ name }) => name);
    assert.deepEqual(names, ['longhorn-default-setting', 'kube-flannel-cfg', 'cilium-config']);
  });
});

import assert from 'node:assert/strict';
import { applicationsCheck } from '../../../operations/src/checks/applications';
import { fluxCheck } from '../../../operations/src/systems/flux/check';
import { awaitRestored } from '../../../operations/src/checks/restores';
import { runChecks } from '../../../operations/src/checks/runner';
import { TalosError } from '../../../operations/src/clients/talos';
import { verdict, type Check } from '../../../operations/src/cluster/check';
import { World } from '../support/world';
import { contextOf } from './context';

const MINUTE = 60_000;
const DESTINATIONS = '/apis/volsync.backube/v1alpha1/namespaces/media/replicationdestinations';
const MOVER = '/api/v1/namespaces/media/pods/volsync-dst-plex-abcde';

describe('the wait of a rebuild', () => {
  let world: World;
  let paths: Set<string>;

  beforeEach(() => void ([world, paths] = [new World(), new Set()]));

  const destination = (name: string, isDone: boolean, spec: object = { trigger: { manual: 'once' } }): void =>
    world.kubernetes.put(`${DESTINATIONS}/${name}`, {
      metadata: { namespace: 'media' },
      spec,
      status: isDone ? { lastManualSync: 'once' } : {},
    });

  function startMover(): void {
    const volumes = ['cache', 'data'].map((name) => ({ name, persistentVolumeClaim: { claimName: `plex-${name}` } }));
    const metadata = { namespace: 'media', uid: 'uid-1' };
    world.kubernetes.put(MOVER, { metadata, spec: { nodeName: 'w1', volumes }, status: { phase: 'Running' } });
    for (const name of ['cache', 'data'])
      world.kubernetes.put(`/api/v1/persistentvolumes/pv-${name}`, {
        spec: { csi: { driver: 'rbd' }, claimRef: { namespace: 'media', name: `plex-${name}` } },
        status: { phase: 'Bound' },
      });
  }

  /** @param megabytes of the restored volume after some minutes. @param pending whether a pod waits for its volume. */
  async function wait(
    megabytes: (minutes: number) => number,
    { tool = undefined as 'flux' | 'argocd' | undefined, pending = (): boolean => false } = {},
  ) {
    const { clock } = world;
    const usedBytes = async (_address: string, path: string): Promise<number> => {
      paths.add(path);
      return Promise.resolve(megabytes(clock.elapsed() / MINUTE) * 2 ** 20);
    };
    const pods: Check = {
      id: 'pods',
      describe: '',
      how: '',
      run: () => Promise.resolve(verdict(pending() ? ['Pending'] : [], '', '')),
    };
    const options = {
      signal: new AbortController().signal,
      report: () => undefined,
      talos: { usedBytes },
      checks: [applicationsCheck(tool), pods],
    };
    const { ok, summary } = await clock.run(awaitRestored(contextOf(world), options));
    return { ok, summary, minutes: Math.round(clock.elapsed() / MINUTE) };
  }

  it('follows one restore for 90 minutes while its volume grows', async () => {
    destination('plex', false);
    startMover();
    world.clock.after(90 * MINUTE, () => destination('plex', true));
    const { ok, minutes } = await wait((time) => time * 100, { pending: () => world.clock.elapsed() < 91 * MINUTE });
    assert.deepEqual([ok, minutes], [true, 91]);
    assert.deepEqual([...paths], ['/var/lib/kubelet/pods/uid-1/volumes/kubernetes.io~csi/pv-data']);
  });

  it('ends 30 minutes after a restore last got further, also if it starts again and again', async () => {
    destination('plex', false);
    startMover();
    const { ok, summary, minutes } = await wait((time) => Math.floor(time) % 11);
    assert.equal(ok, false);
    assert.match(summary, /restores: media\/plex is not restored yet/);
    assert.ok(minutes >= 40 && minutes <= 47, `${minutes}`);
  });

  it('follows restores that Flux creates one after the other, also if Talos cannot measure them', async () => {
    startMover();
    destination('app-0', false);
    for (const app of [0, 1, 2])
      world.clock.after((app + 1) * 25 * MINUTE, () => {
        destination(`app-${app}`, true);
        if (app < 2) destination(`app-${app + 1}`, false);
      });
    const { ok, minutes } = await wait(() => {
      throw new TalosError('other', 'no answer');
    });
    assert.deepEqual([ok, minutes], [true, 75]);
  });

  it('ends after the health timeout if no pod works on a restore', async () => {
    destination('plex', false);
    const { ok, minutes } = await wait(() => 0);
    assert.deepEqual([ok, minutes], [false, 5]);
  });

  it('does not wait for a replica or a paused restore', async () => {
    destination('replica', false, { trigger: { schedule: '0 * * * *' } });
    destination('paused', false, { trigger: { manual: 'once' }, paused: true });
    assert.equal((await wait(() => 0)).ok, true);
  });

  it('does not take a cluster for complete in which Flux has not begun', async () => {
    const path = '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/apps';
    world.clock.after(3 * MINUTE, () => world.kubernetes.put(path, {}));
    const { ok, minutes } = await wait(() => 0, { tool: 'flux' });
    assert.deepEqual([ok, minutes], [true, 3]);
  });

  it('does not pass a round in which the first Kustomization appears', async () => {
    const { kubernetes, clock } = world;
    const list = kubernetes.list.bind(kubernetes);
    kubernetes.list = async (path, query) => {
      if (path !== '/api/v1/pods') return list(path, query);
      await clock.delay(500);
      kubernetes.put('/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/apps', {});
      return list(path, query);
    };
    const { summary } = await clock.run(runChecks(contextOf(world), [applicationsCheck('flux'), fluxCheck]));
    assert.equal(summary, '0/1 checks passed; repository: Flux has no Kustomization yet');
  });

  it('expects the applications of a Flux that prox-ops:bootstrap has installed', async () => {
    world.pod('operator', 'w1', { metadata: { labels: { 'app.kubernetes.io/name': 'flux-operator' } } });
    assert.equal((await wait(() => 0)).ok, false);
  });

  it('follows the applications of Argo CD, except those that only a person syncs', async () => {
    const application = (name: string, sync: string, health: string, syncPolicy: object = { automated: {} }) =>
      world.kubernetes.put(`/apis/argoproj.io/v1alpha1/namespaces/argocd/applications/${name}`, {
        spec: { syncPolicy },
        status: { sync: { status: sync }, health: { status: health } },
      });
    world.clock.after(MINUTE, () => application('root', 'OutOfSync', 'Missing'));
    world.clock.after(4 * MINUTE, () => {
      application('root', 'Synced', 'Healthy');
      application('photos', 'Synced', 'Progressing');
      application('by-hand', 'OutOfSync', 'Missing', {});
    });
    world.clock.after(8 * MINUTE, () => application('photos', 'Synced', 'Healthy'));
    const { ok, minutes } = await wait(() => 0, { tool: 'argocd' });
    assert.deepEqual([ok, minutes], [true, 8]);
  });
});

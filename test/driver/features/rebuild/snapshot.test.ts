import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { planCluster, type ClusterPlan } from '../../../../config/plan';
import { CommandError, ExitCode, shownText } from '../../../../driver/run/exit';
import { chooseSnapshot, describeSnapshot } from '../../../../driver/features/rebuild/snapshot';
import type { SecretsBundle } from '../../../../driver/features/secrets/bundle';
import { snapshotOf } from '../../../support/foreign-snapshot';
import { someSecrets } from '../../../support/secrets-bundle';
import { configuration } from '../../../components/support/recording';
import { temporaryFolder } from '../../../tools/fakes';

describe('a snapshot for a rebuild', () => {
  const folder = temporaryFolder();
  let file: string;
  let bundle: SecretsBundle;
  let authority: string;
  let plan: ClusterPlan;

  before(async () => {
    bundle = await someSecrets();
    authority = Buffer.from(bundle.certs.k8s.crt, 'base64').toString();
    plan = planCluster(configuration());
  });

  beforeEach(() => {
    file = join(folder.path, 'etcd.db');
  });

  /** The planned Kubernetes version, with a newer or older minor version. */
  function kubelet(minors: number): string {
    const built = plan.first.release.kubernetes;
    return built.replace(/^v1\.(\d+)/, (_, minor: string) => `v1.${Number(minor) + minors}`);
  }

  const choose = (config = configuration()) => chooseSnapshot(file, { name: 'prod', bundle, config });

  async function refused(...expected: RegExp[]): Promise<void> {
    await assert.rejects(choose(), (error: unknown) => {
      assert.ok(error instanceof CommandError);
      assert.equal(error.exitCode, ExitCode.blocked);
      for (const text of expected) assert.match(error.message, text);
      assert.match(shownText(error), /etcd\.db: .*\nNothing was changed\.$/);
      return true;
    });
  }

  it('is accepted if it is of this cluster, and of the planned or the previous minor version', async () => {
    for (const minors of [0, -1]) {
      writeFileSync(file, snapshotOf({ authority, kubelets: { c1: kubelet(minors), w1: kubelet(-2) } }));
      const chosen = await choose();
      assert.equal(chosen.file, file);
      assert.match(describeSnapshot(chosen), /etcd\.db: 3 keys, 0 namespaces, 2 nodes, kubelet .*, etcd 3\.6; SHA-256/);
    }
  });

  it('is refused if its Kubernetes version is newer, too old or unknown', async () => {
    for (const minors of [1, -2]) {
      writeFileSync(file, snapshotOf({ authority, kubelets: { c1: kubelet(minors) } }));
      await refused(new RegExp(`this one has ${kubelet(minors).replaceAll('.', '\\.')}`), /prox-ops release/);
    }
    writeFileSync(file, snapshotOf({ authority, kubelets: {} }));
    await refused(/has no node/);
  });

  it('is refused only if it has data of a newer etcd than the control planes run', async () => {
    const running = (talos: string, image?: string) =>
      configuration((raw) => {
        raw.releases.a.talos = talos;
        if (image) raw.talos.patches = { controlplane: [{ cluster: { etcd: { image } } }] };
      });
    writeFileSync(file, snapshotOf({ authority, kubelets: { c1: kubelet(0) }, etcd: '3.7' }));
    await choose(running('v1.14.8'));
    await choose(running('v1.13.9', 'mirror.example:5000/etcd:3.7.1'));
    for (const config of [running('v1.13.9'), running('v1.14.8', 'mirror.example/etcd:v3.6.12')])
      await assert.rejects(choose(config), /k8s-ctrl-1 .* etcd 3\.6 .*snapshot has 3\.7/);
  });

  it('is refused if it is of another cluster, with a list of all problems', async () => {
    const { certs } = await someSecrets();
    const other = Buffer.from(certs.k8s.crt, 'base64').toString();
    writeFileSync(file, snapshotOf({ authority: other, kubelets: { 'other-2': kubelet(1) } }));
    await refused(/prod \(Kubernetes CA \w{16}\).* another cluster/, /other-1; nodes other-2/, /prox-ops release/);
    writeFileSync(file, snapshotOf({ kubelets: { c1: kubelet(0) } }));
    await refused(/it has no Kubernetes CA/);
  });

  it('is refused if it is incomplete or missing', async () => {
    await refused(/no such file/);
    writeFileSync(file, snapshotOf({ authority, kubelets: { c1: kubelet(0) } }).subarray(0, 9000));
    await refused(/is not a complete etcd snapshot/);
  });
});

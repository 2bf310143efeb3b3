import assert from 'node:assert/strict';
import { join, continueStep } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { readLeaseRecord } from '../../../operations/src/lease/leaseRecord';
import { ClusterChecks } from '../../../operations/src/methods/settings/clusterChecks';
import { expectStepError } from '../support/expectStepError';
import { ended, FakeJobs } from '../support/fakeJobs';
import { World } from '../support/world';

const NO_ANSWER = 'DNS: lookup x.invalid. on 10.43.0.10:53: server misbehaving\n';

describe('names outside the cluster', () => {
  let world: World;
  let run: ReturnType<World['run']>;
  let jobs: FakeJobs;
  /** What agnhost prints, by the pod's DNS policy or its name server. */
  let output: Record<string, string>;

  const begin = (): Promise<void> => world.clock.run(leave('turn', world.inputs('w1'), run.ctx, run.deps));
  const finish = (): Promise<unknown> => world.clock.run(join('turn', world.inputs('w1'), run.ctx, run.deps));
  const fault = async (): Promise<string | undefined> =>
    (await readLeaseRecord(world.kubernetes, 'kube-system'))?.inProgress[0]?.fault;

  beforeEach(() => {
    world = new World();
    run = world.run('run-1');
    output = {};
    world.set({ probeImage: 'registry.test/agnhost:1' });
    jobs = new FakeJobs(world.kubernetes, world.clock);
    jobs.outcome = (job) => {
      const { dnsPolicy = 'ClusterFirst', dnsConfig, containers } = job.spec.template.spec;
      const message = output[dnsConfig.nameservers?.[0] ?? dnsPolicy] ?? 'DNS: lookup x.invalid.: no such host\n';
      return ended(job, containers[0].name === 'outside-name' ? { 'outside-name': { exitCode: 1, message } } : {});
    };
  });

  it('count as resolved if the name server has no such host, or makes an address up', async () => {
    await begin();
    output = { Default: 'REFUSED\n' };
    await finish();
  });

  it('must resolve for a CoreDNS pod that starts on the node later', async () => {
    await begin();
    output = { Default: NO_ANSWER };
    await expectStepError(finish(), /new CoreDNS pod on w1/);
    assert.ok(await fault());
  });

  it('must resolve through a DNS pod on the node, although the Service still answers', async () => {
    world.kubernetes.put('/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices/kube-dns-x', {
      metadata: { namespace: 'kube-system', labels: { 'kubernetes.io/service-name': 'kube-dns' } },
      ports: [{ port: 53 }],
      endpoints: [{ addresses: ['10.244.1.7'], nodeName: 'w1' }],
    });
    await begin();
    output = { '10.244.1.7': NO_ANSWER };
    await expectStepError(finish(), /pod 10.244.1.7 on w1/);
  });

  it('stop a resumed run until their loss is accepted, and do not blame the node if nothing answers', async () => {
    await begin();
    output = { Default: NO_ANSWER, ClusterFirst: NO_ANSWER };
    await begin();
    await expectStepError(finish(), /Pods on w1 can no longer/, /acceptMissing=w1:outside-names/);
    assert.equal(await fault(), undefined);
    world.set({ acceptMissing: ['w1:outside-names'] });
    await finish();
  });

  it('need not resolve in an air-gapped cluster', async () => {
    output = { Default: NO_ANSWER, ClusterFirst: NO_ANSWER };
    await begin();
    await finish();
  });

  it('do not block the repair of a node that can run no test pod', async () => {
    jobs.refused = 'exceeded quota';
    await begin();
    assert.match(world.log, /outside names.*exceeded quota/);
  });

  it('must also resolve after a change without a drain', async () => {
    const change = continueStep(
      'apply',
      world.inputs('w1'),
      async (step) => {
        const checks = await ClusterChecks.record(step, false);
        output = { ClusterFirst: NO_ANSWER };
        await checks.awaitHealthy(step);
      },
      run.ctx,
      run.deps,
    );
    await expectStepError(world.clock.run(change), /Pods on w1 can no longer/);
  });
});

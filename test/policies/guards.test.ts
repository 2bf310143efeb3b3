import { noDisabledGuard } from '../../policies/guards';
import { UNKNOWN } from '../support/policies';
import { testPolicy } from '../support/policy-cases';
import { cluster, withProps } from '../support/policy-cluster';

const off = (settings: object = { linstorGuardEnabled: false }) =>
  withProps(cluster(), 'k8s-work-1-LinstorEvacuation', { settings });
const passes1 = () => withProps(cluster(), 'k8s-work-1-HealthGate', { settings: { healthPasses: 1 } });
const exception = (until: string, subject = 'linstor') => ({
  exceptions: [{ subject, until, by: 'Ada', reason: 'storage is being rebuilt' }],
});
const today = new Date().toISOString().slice(0, 10);

describe('policies/guards', () => {
  testPolicy(noDisabledGuard, ({ passes, fails, cannotRun }) => {
    passes('all guards on', cluster);
    fails('the LINSTOR guard is off', off, /k8s-work-1: .* linstor\.guardEnabled .* no exception for linstor/);
    passes('the LINSTOR guard is off, on the last day of its exception', off, exception(today));
    fails('the exception has expired', off, /Ada .* linstor expired on 2026-01-31/, exception('2026-01-31'));
    fails('the exception is for another guard', off, /no exception for linstor/, exception('2999-01-01', 'health'));
    passes('one pass of the health checks, when one is enough', passes1);
    fails('too few passes of the health checks', passes1, /rollout\.healthPasses is 1 .* 2/, {
      minimumHealthPasses: 2,
    });
    passes('too few passes of the health checks, with an exception', passes1, {
      minimumHealthPasses: 2,
      ...exception(today, 'health'),
    });
    cannotRun(
      'the settings',
      () => withProps(cluster(), 'k8s-work-1-LinstorEvacuation', { settings: UNKNOWN.object }),
      /settings/,
    );
    cannotRun('whether the guard is on', () => off({ linstorGuardEnabled: UNKNOWN.boolean }), /linstorGuardEnabled/);
  });
});

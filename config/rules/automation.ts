import { rolloutFeatures } from '../addOns/installed';
import { Problem } from '../problem';
import { rule, type StackFileRule } from './rule';

/** Rollouts that start automatically. */
export const AUTOMATION_RULES: StackFileRule[] = [
  rule(['automation'], function* ({ automation: { runners } }) {
    if (runners && runners.minimum > runners.maximum)
      yield new Problem(
        ['automation', 'runners', 'maximum'],
        `at least minimum = ${runners.minimum}`,
        `${runners.maximum}`,
        `The maximum of ${runners.maximum} runners is below their minimum of ${runners.minimum}. ` +
          'Raise maximum, or lower minimum.',
      );
  }),

  rule(['automation'], function* ({ automation }) {
    for (const feature of ['runners', 'trigger'] as const) {
      const { secretStore, secretKey } = automation[feature] ?? {};
      if ((secretStore === undefined) === (secretKey === undefined)) continue;
      const [given, missing] = secretStore ? ['secretStore', 'secretKey'] : ['secretKey', 'secretStore'];
      const sentence = `${given} works only together with ${missing}. Set both, or neither.`;
      yield new Problem(['automation', feature, given], `${missing} with it, or neither`, `no ${missing}`, sentence);
    }
  }),

  // This add-on creates the roles of Argo's pods, and the namespace that shows a rollout and its handover.
  rule(['automation', 'addons'], function* ({ automation, addons }) {
    const [feature] = rolloutFeatures(automation);
    if (feature !== undefined && !addons.driverAccess)
      yield new Problem(
        ['addons', 'driverAccess'],
        `true, because automation.${feature} is set`,
        'false',
        `The pods of automation.${feature} would have no access to the cluster. Set addons.driverAccess to true.`,
      );
  }),
];

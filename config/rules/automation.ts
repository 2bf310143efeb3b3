import { installedAutomation } from '../addOns/installed';
import { Problem } from '../problem';
import { rule, type Rule } from './rule';

/** Rollouts that start automatically. */
export const AUTOMATION_RULES: Rule[] = [
  rule(['automation'], ({ automation: { runners } }) => {
    if (!runners || runners.minimum <= runners.maximum) return [];
    const expected = `at least minimum = ${runners.minimum}`;
    return [
      new Problem(
        ['automation', 'runners', 'maximum'],
        expected,
        `${runners.maximum}`,
        `The maximum of ${runners.maximum} runners is below their minimum of ${runners.minimum}. ` +
          'Raise maximum, or lower minimum.',
      ),
    ];
  }),

  rule(['automation'], ({ automation }) =>
    (['runners', 'trigger'] as const).flatMap((feature) => {
      const { secretStore, secretKey } = automation[feature] ?? {};
      if ((secretStore === undefined) === (secretKey === undefined)) return [];
      const [given, missing] = secretStore ? ['secretStore', 'secretKey'] : ['secretKey', 'secretStore'];
      return [
        new Problem(
          ['automation', feature, given],
          `${missing} with it, or neither`,
          `no ${missing}`,
          `${given} works only together with ${missing}. Set both, or neither.`,
        ),
      ];
    }),
  ),

  // This add-on creates the roles of Argo's pods, and the namespace that shows a rollout and its handover.
  rule(['automation', 'addons'], ({ automation, addons }) => {
    const feature = (['runners', 'trigger'] as const).find(
      (name) => installedAutomation(automation)[name] !== undefined,
    );
    if (feature === undefined || addons.driverAccess) return [];
    return [
      new Problem(
        ['addons', 'driverAccess'],
        `true, because automation.${feature} is set`,
        'false',
        `The pods of automation.${feature} would have no access to the cluster. Set addons.driverAccess to true.`,
      ),
    ];
  }),
];

import { mapping, type Mapping } from '../../../config/reading/values';
import { POLICY_SETTINGS } from '../../../config/shapes/policies';
import { policiesIn } from './packPolicies';
import { OWN_PACK } from './policyPacks';

/*
 * The engine shows a pack every resource of the program, also in a targeted update. One that is no target has the inputs of the state,
 * so it may be half changed, or older than the policy. The update leaves it as it is, and must not fail for it. Pulumi's policy
 * exceptions arrange that for every pack whose policies can be named.
 */

/**
 * The configuration of a pack, with an exception from all of its policies for these resources.
 * @param config in either form that Pulumi reads. Only its second form can have exceptions.
 */
export async function withExceptions(pack: string, config: Mapping, urns: readonly string[]): Promise<Mapping> {
  const policies = urns.length === 0 ? [] : await policyNames(pack);
  if (policies.length === 0) return config;
  const { environments, ...entries } = config;
  const file = typeof config['version'] === 'number' ? config : { version: 2, environments, policies: entries };
  const exception = { reason: 'This update does not change the resource.', match: [{ policies, targets: urns }] };
  return { ...file, exceptions: { ...mapping(config['exceptions']), 'prox-ops-not-targeted': exception } };
}

/** Empty for a pack that cannot be asked. */
async function policyNames(pack: string): Promise<string[]> {
  return pack === OWN_PACK ? Object.keys(POLICY_SETTINGS) : [...(await policiesIn([pack], [])).settings.keys()];
}

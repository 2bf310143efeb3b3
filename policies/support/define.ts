import type * as policy from '@pulumi/policy';
import { z } from 'zod';
import { POLICY_SETTINGS, type PolicyName } from '../../config/shapes/policies';
import { isUsers, SHARED_TYPES } from './types';
import { Unknowns } from './unknowns';

/** What the owner has configured for a policy. */
export type SettingsOf<Name extends PolicyName> = Partial<z.infer<z.ZodObject<(typeof POLICY_SETTINGS)[Name]>>>;

interface Context<Name extends PolicyName> {
  settings: SettingsOf<Name>;
  unknowns: Unknowns;
  report: policy.ReportViolation;
}

/**
 * A policy that checks single resources, each before it is created or changed.
 * @param description the hazard, in one sentence.
 * @param types type tokens; empty for all types.
 */
export function resourcePolicy<Name extends PolicyName>(
  name: Name,
  description: string,
  types: readonly string[],
  check: (context: Context<Name> & { resource: policy.ResourceValidationArgs }) => void,
): policy.ResourceValidationPolicy {
  const validate = (resource: policy.ResourceValidationArgs, report: policy.ReportViolation): void => {
    if (types.length > 0 && !types.includes(resource.type)) return;
    if (types.length > 0 && SHARED_TYPES.includes(resource.type) && isUsers(resource)) return;
    Unknowns.during((unknowns) => check({ resource, settings: resource.getConfig(), unknowns, report }));
  };
  // With this mark, the SDK skips resources of other types before it decodes them.
  if (types.length === 1) Object.assign(validate, { __pulumiType: types[0] });
  return { ...common(name, description), validateResource: validate };
}

/** A policy that checks the whole stack, after all resources are registered. */
export function stackPolicy<Name extends PolicyName>(
  name: Name,
  description: string,
  check: (context: Context<Name> & { stack: policy.StackValidationArgs }) => void,
  level?: policy.EnforcementLevel,
): policy.StackValidationPolicy {
  const validateStack = (stack: policy.StackValidationArgs, report: policy.ReportViolation): void => {
    Unknowns.during((unknowns) => check({ stack, settings: stack.getConfig(), unknowns, report }));
  };
  return { ...common(name, description, level), validateStack };
}

function common(name: PolicyName, description: string, level: policy.EnforcementLevel = 'mandatory') {
  const settings: z.ZodRawShape = POLICY_SETTINGS[name];
  if (Object.keys(settings).length === 0) return { name, description, enforcementLevel: level };
  const { properties } = z.toJSONSchema(z.object(settings), { target: 'draft-7' });
  return { name, description, enforcementLevel: level, configSchema: { properties } as policy.PolicyConfigSchema };
}

/** For a violation that prox-ops itself never causes. A project has no copy of the components to edit. */
export const OWN_CODE = 'Remove the resource or transformation of your program that causes this.';

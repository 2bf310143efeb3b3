import type * as policy from '@pulumi/policy';
import type { PolicyConfigJSONSchema } from '@pulumi/policy/schema';
import { Unknowns } from './unknowns';

interface Options {
  /** mandatory when absent. */
  level?: policy.EnforcementLevel;
  config?: policy.PolicyConfigSchema;
}

export interface ResourceContext {
  resource: policy.ResourceValidationArgs;
  unknowns: Unknowns;
  report: (message: string) => void;
}

export interface StackContext {
  stack: policy.StackValidationArgs;
  unknowns: Unknowns;
  report: policy.ReportViolation;
}

/**
 * A policy that checks single resources, each before it is created or changed.
 * @param description the hazard, in one sentence.
 * @param types type tokens; empty for all types.
 */
export function resourcePolicy(
  name: string,
  description: string,
  types: readonly string[],
  check: (context: ResourceContext) => void,
  options?: Options,
): policy.ResourceValidationPolicy {
  const validate = (resource: policy.ResourceValidationArgs, report: policy.ReportViolation): void => {
    if (types.length > 0 && !types.includes(resource.type)) return;
    Unknowns.during((unknowns) => check({ resource, unknowns, report }));
  };
  // With this mark, the SDK skips resources of other types before it decodes them.
  if (types.length === 1) Object.assign(validate, { __pulumiType: types[0] });
  return { ...common(name, description, options), validateResource: validate };
}

/** A policy that checks the whole stack, after all resources are registered. */
export function stackPolicy(
  name: string,
  description: string,
  check: (context: StackContext) => void,
  options?: Options,
): policy.StackValidationPolicy {
  const validateStack = (stack: policy.StackValidationArgs, report: policy.ReportViolation): void => {
    Unknowns.during((unknowns) => check({ stack, unknowns, report }));
  };
  return { ...common(name, description, options), validateStack };
}

function common(name: string, description: string, { level = 'mandatory', config }: Options = {}) {
  return { name, description, enforcementLevel: level, ...(config && { configSchema: config }) };
}

/** Schema of exceptions (config/values/exceptions.ts) in the policy configuration. */
export const exceptionsSchema: PolicyConfigJSONSchema = {
  type: 'array',
  items: {
    type: 'object',
    properties: {
      subject: { type: 'string', minLength: 1 },
      reason: { type: 'string', minLength: 10 },
      by: { type: 'string', minLength: 1 },
      until: { type: 'string', pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}$' },
    },
    required: ['subject', 'reason', 'by', 'until'],
    additionalProperties: false,
  },
};

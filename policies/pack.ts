import type {
  ReportViolation,
  ResourceValidation,
  ResourceValidationPolicy,
  StackValidationArgs,
  StackValidationPolicy,
} from '@pulumi/policy';
import * as capacity from './capacity';
import * as controlPlanes from './controlPlanes';
import * as gpu from './gpu';
import * as guards from './guards';
import * as kubernetes from './kubernetes';
import * as lifecycleChain from './lifecycleChain';
import * as naming from './naming';
import * as nodeIdentity from './nodeIdentity';
import * as nodeVms from './nodeVms';
import * as pinning from './pinning';
import * as plaintext from './plaintext';
import * as proxmoxAccess from './proxmoxAccess';
import * as stateBucket from './stateBucket';
import * as storage from './storage';
import { isUnknownValue } from './support/unknowns';
import * as talosSecrets from './talosSecrets';
import * as templates from './templates';
import * as versions from './versions';

export type AnyPolicy = ResourceValidationPolicy | StackValidationPolicy;

/** The policies of each topic: all exports of its file. */
export const TOPICS: Record<string, Record<string, AnyPolicy>> = {
  talosSecrets,
  stateBucket,
  controlPlanes,
  nodeIdentity,
  lifecycleChain,
  guards,
  templates,
  gpu,
  storage,
  nodeVms,
  pinning,
  versions,
  plaintext,
  proxmoxAccess,
  kubernetes,
  naming,
  capacity,
};

export const POLICIES: AnyPolicy[] = Object.values(TOPICS).flatMap((topic) => Object.values(topic));

/**
 * The policies for an update with or without targets. With targets, the program may describe only a part of the stack
 * (config/run/narrowing.ts), so policies on the whole stack are skipped. The full preview before such an update checks them.
 */
export function policiesFor(targeted: boolean): AnyPolicy[] {
  if (!targeted) return POLICIES;
  // Skipped policies stay in the pack: the engine refuses configuration for a policy that is not in it.
  return POLICIES.map((policy) =>
    'validateStack' in policy
      ? {
          ...policy,
          validateStack: (stack) => stack.notApplicable('a targeted update describes only a part of the stack'),
        }
      : policy === naming.vmTags
        ? skipped(policy)
        : withInputs(policy),
  );
}

/** A VM that another tool has made gets its tags only with its own update, which a direct `pulumi up --target` may not be. */
function skipped(policy: ResourceValidationPolicy): ResourceValidationPolicy {
  return { ...policy, validateResource: (resource) => resource.notApplicable('the update may not target this node') };
}

/** Skips new resources that are no targets: the engine does not create them, and passes them without inputs. */
function withInputs(policy: ResourceValidationPolicy): ResourceValidationPolicy {
  return wrapped(
    policy,
    (validate) => (resource, report) =>
      Object.keys(resource.props).length === 0 ? undefined : validate(resource, report),
  );
}

/** Our policies have one validation or none. It must not become a list: the SDK skips other resource types only for a function. */
function wrapped(
  policy: ResourceValidationPolicy,
  wrap: (validate: ResourceValidation) => ResourceValidation,
): ResourceValidationPolicy {
  const validate = policy.validateResource as ResourceValidation | undefined;
  // Copies the resource type, which the SDK keeps as a property of the function.
  return validate ? { ...policy, validateResource: Object.assign(wrap(validate), validate) } : policy;
}

/** A value that the preview does not know makes the policy not applicable, instead of "can't run policy". The update checks it. */
export function quietAboutUnknowns(policy: AnyPolicy): AnyPolicy {
  return 'validateStack' in policy ? { ...policy, validateStack: quiet(policy.validateStack) } : wrapped(policy, quiet);
}

type Validation<Args> = (args: Args, report: ReportViolation) => Promise<void> | void;

function quiet<Args extends Pick<StackValidationArgs, 'notApplicable'>>(validate: Validation<Args>): Validation<Args> {
  return async (args, report) => {
    try {
      await validate(args, report);
    } catch (error) {
      if (!isUnknownValue(error)) throw error;
      args.notApplicable(error.message);
    }
  };
}

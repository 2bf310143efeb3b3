import { isUsersResource, splitUrn } from '../../run/urn';
/** A resource in a preview's plan. */
export interface PlannedResource {
  urn: string;
  type: string;
  name: string;
  custom: boolean;
  /** The engine's operations in order: create, same, update, replace, delete ... */
  steps: string[];
  /** How the inputs differ from those in the state, after the provider's check. Secrets are encrypted. */
  inputDiff: InputDiff;
  /** The outputs that the provider knows before an update. */
  outputs: Record<string, unknown>;
  parent: string | undefined;
  protect: boolean;
  provider: string | undefined;
  dependencies: string[];
  propertyDependencies: Record<string, string[]>;
  /** The engine reads this option from the state to find what must be replaced together with a dependency. */
  replaceOnChanges?: string[] | undefined;
  /** Properties that differ, as the provider reports them: by path, `add`, `delete` or `update`. */
  differences: Record<string, string>;
}

export interface InputDiff {
  adds?: Record<string, unknown>;
  updates?: Record<string, unknown>;
  deletes?: string[];
}

/** Applies the difference to the inputs in the state. @returns the inputs that the program registers. */
export function inputsAfter(
  before: Record<string, unknown>,
  { adds, updates, deletes = [] }: InputDiff,
): Record<string, unknown> {
  const kept = Object.entries(before).filter(([key]) => !deletes.includes(key));
  return { ...Object.fromEntries(kept), ...adds, ...updates };
}

interface RawPlan {
  resourcePlans?: Record<
    string,
    {
      steps?: string[];
      state?: Record<string, unknown>;
      /** Absent for a resource that the program no longer registers. */
      goal?: Pick<PlannedResource, 'custom'> &
        Partial<Omit<PlannedResource, 'urn' | 'type' | 'name' | 'steps' | 'outputs' | 'differences'>>;
    }
  >;
}

interface RawDigest {
  steps?: {
    urn: string;
    op: string;
    detailedDiff?: Record<string, { kind: string }>;
    diffReasons?: string[];
    newState?: { inputs?: Record<string, unknown>; replaceOnChanges?: string[] };
  }[];
}

/** Combines the output of `pulumi preview --json` with the file that `--save-plan` writes. Leaves out the user's resources. */
export function parsePlan(digest: string, plan: string): PlannedResource[] {
  const { steps = [] } = JSON.parse(digest) as RawDigest;
  const { resourcePlans = {} } = JSON.parse(plan) as RawPlan;
  const ofCluster = Object.entries(resourcePlans).filter(([urn, { goal }]) => !isUsersResource(urn, goal?.parent));
  return ofCluster.map(([urn, { goal, state = {}, ...planned }]) => {
    const own = steps.filter((step) => step.urn === urn);
    const { type, name } = splitUrn(urn);
    return {
      urn,
      type,
      name,
      custom: goal?.custom ?? true,
      steps: planned.steps ?? own.map(({ op }) => op),
      inputDiff: goal ? { ...goal.inputDiff, adds: { ...internalInputs(own), ...goal.inputDiff?.adds } } : {},
      outputs: goal ? state : {},
      parent: goal?.parent,
      protect: goal?.protect === true,
      provider: goal?.provider === '' ? undefined : goal?.provider,
      dependencies: goal?.dependencies ?? [],
      propertyDependencies: goal?.propertyDependencies ?? {},
      replaceOnChanges: own.at(-1)?.newState?.replaceOnChanges,
      differences: goal ? (Object.assign({}, ...own.map(differencesOf)) as Record<string, string>) : {},
    };
  });
}

/** Current CLIs save a plan without inputs that begin with an underscore, like the code of a dynamic provider. */
function internalInputs(steps: NonNullable<RawDigest['steps']>): Record<string, unknown> {
  const inputs = steps.flatMap(({ newState }) => Object.entries(newState?.inputs ?? {}));
  return Object.fromEntries(inputs.filter(([key]) => key.startsWith('_')));
}

function differencesOf(step: NonNullable<RawDigest['steps']>[number]): Record<string, string> {
  if (step.op === 'create' || step.op === 'same') return {};
  if (step.detailedDiff)
    return Object.fromEntries(Object.entries(step.detailedDiff).map(([path, { kind }]) => [path, kind]));
  return Object.fromEntries((step.diffReasons ?? []).map((path) => [path, 'update']));
}

import { runContext, runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import type { PolicyResource, ResourceValidation, ResourceValidationArgs, StackValidationArgs } from '@pulumi/policy';
import * as proxies from '@pulumi/policy/proxy';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { setAllConfig } from '@pulumi/pulumi/runtime/config';
import { mapValues } from 'es-toolkit/object/mapValues';
import { parse } from 'yaml';
import type { Process } from '../process';
import { product } from '../product';
import { type Entry, type Goal, UNKNOWN } from './model';
import { VM_TYPE } from './program';

/** The SDK does not declare it. */
const { unknownCheckingProxy } = proxies as unknown as { unknownCheckingProxy: (props: object) => object };
const { policiesFor } = product('build/policies/pack');
const { isUnknownValue } = product('build/policies/support/unknowns');
const { readDescription } = product('build/config/plan');

/** A preview or an update, as the engine shows it to a policy pack. */
export interface Analysis {
  /** All that the program describes. */
  goals: Goal[];
  entries: Entry[];
  /** Undefined: all resources. */
  targets: string[] | undefined;
  /** The program lacks nodes, or what they share. */
  isPartial: boolean;
  stackFile: string;
  env: Process['env'];
  /** The text of the pack's configuration file. */
  configuration: string;
}

type Settings = Record<string, { enforcementLevel?: string } | undefined>;
type Exceptions = Record<string, { match: { policies: string[]; targets: string[] }[] }>;

/**
 * Runs our real pack, without the SDK's server, which would take longer than the rest of a schedule.
 * @returns the engine's events for the mandatory violations, also for those that have an exception.
 */
export function violationsOf(analysis: Analysis): EngineEvent[] {
  const { targets, isPartial } = analysis;
  const file = JSON.parse(analysis.configuration) as Settings & { policies?: Settings; exceptions?: Exceptions };
  const { policies: settings = file, exceptions = {} } = file;
  const resources = resourcesOf(analysis);
  const events: EngineEvent[] = [];
  const checks = policiesFor(targets !== undefined || isPartial).flatMap((policy) => {
    const { name: policyName, description } = policy;
    // The model has no secrets, so it cannot mark any.
    if (policyName === 'no-plaintext-secrets') return [];
    if ((settings[policyName]?.enforcementLevel ?? policy.enforcementLevel) !== 'mandatory') return [];
    const common = { getConfig: () => settings[policyName] ?? {}, notApplicable: () => undefined };
    const report =
      (own: string) =>
      (message: string, resourceUrn = own) => {
        const ids = Object.entries(exceptions).flatMap(([id, { match }]) =>
          match.some((one) => one.policies.includes(policyName) && one.targets.includes(resourceUrn)) ? { id } : [],
        );
        const found = { policyName, resourceUrn, enforcementLevel: 'mandatory', message: `${description}\n${message}` };
        events.push({ policyEvent: { ...found, ...(ids.length > 0 && { exceptions: ids }) } } as EngineEvent);
      };
    if ('validateStack' in policy)
      return () => policy.validateStack({ ...common, resources } as unknown as StackValidationArgs, report(''));
    const validate = policy.validateResource as ResourceValidation;
    return resources.map(
      (one) => () => validate({ ...one, ...common } as unknown as ResourceValidationArgs, report(one.urn)),
    );
  });
  asPackProcess(analysis, () => {
    for (const check of checks)
      try {
        void check();
      } catch (error) {
        if (!isUnknownValue(error)) throw error;
      }
  });
  return events;
}

/** A resource that is no target has the inputs of the state, and none if it is new. */
function resourcesOf({ goals, entries, targets }: Analysis): PolicyResource[] {
  const stored = new Map(entries.map(({ urn, inputs }) => [urn, inputs]));
  const known = new Map<string, PolicyResource>();
  // The pack remembers the last VM of each node, and here it outlives the update. A node without a VM must not get that one.
  const withVm = new Set(goals.filter(({ type }) => type === VM_TYPE).map(({ parent }) => parent));
  const among = (urns: string[]): PolicyResource[] => urns.flatMap((urn) => known.get(urn) ?? []);
  for (const {
    urn,
    type,
    parent,
    inputs,
    ids = {},
    dependencies = [],
    provider,
    createsFirst,
    ignoreChanges,
  } of goals) {
    const old = stored.get(urn);
    const given = (targets?.includes(urn) ?? true) ? (provider.check?.(inputs, old) ?? inputs) : (old ?? {});
    const vm = among(Object.values(ids));
    const props = 'kubelet' in given ? withWholeText(given, vm[0]?.props) : given;
    const description = among(dependencies).filter((one) => type === VM_TYPE && one.type.endsWith(':Schematic'));
    known.set(urn, {
      urn,
      type,
      name: urn.split('::').at(-1),
      props: Object.values(props).includes(UNKNOWN) ? unknownCheckingProxy(props) : props,
      opts: {
        parent: withVm.has(parent) ? parent : parent?.replace('simulated', 'metal'),
        deleteBeforeReplace: !createsFirst,
        ignoreChanges,
      },
      parent: known.get(parent ?? ''),
      dependencies: [...among(dependencies), ...vm],
      propertyDependencies: { vm, node: vm, description },
    } as unknown as PolicyResource);
  }
  return [...known.values()];
}

/** Some simulations have no machine configurations, or no installer in them. Then the one of the VM is used. */
function withWholeText(inputs: Entry['inputs'], vm: Entry['inputs'] | undefined): Entry['inputs'] {
  const text = inputs['machineConfigurationInput'];
  if (typeof text === 'string' && text.includes('"install":{"image"')) return inputs;
  const description = Object.getOwnPropertyDescriptor(vm ?? {}, 'description')?.value as string | undefined;
  const { talos, schematic = '' } = readDescription(description);
  const install = { image: schematic.includes('/') ? schematic : `installer/${schematic}:${talos}` };
  const machine = { install, kubelet: { image: `kubelet:${String(inputs['kubelet'])}` } };
  return { ...inputs, machineConfigurationInput: `machine: ${JSON.stringify(machine)}` };
}

let parsed = { stackFile: '', config: {} };

/** The pack reads the stack file from Pulumi's configuration, and the run from its own environment. */
function asPackProcess({ stackFile, env }: Analysis, act: () => void): void {
  if (parsed.stackFile !== stackFile) {
    const { config } = parse(stackFile) as { config: object };
    parsed = { stackFile, config: mapValues(config, (value) => JSON.stringify(value)) };
  }
  // Other tests of this process set their own configuration.
  setAllConfig(parsed.config);
  // The pack validates the stack file again for each other context. It reads only these parts.
  const { nodes = {}, instead: { releases = {}, overrides } = {}, found: { removedHosts = [] } = {} } = runContext(env);
  const read = Object.entries(nodes).flatMap(([name, { slot, found: { migrated } = {} }]) =>
    (slot ?? migrated) ? [[name, { slot, found: { migrated } }]] : [],
  );
  const own = runEnvironment({
    nodes: Object.fromEntries(read) as never,
    instead: { releases, overrides },
    found: { removedHosts },
  });
  const before = Object.keys(own).map((name) => [name, process.env[name]] as const);
  Object.assign(process.env, own);
  try {
    act();
  } finally {
    for (const [name, value] of before)
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
  }
}

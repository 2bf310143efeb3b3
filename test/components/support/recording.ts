/* eslint-disable @typescript-eslint/no-explicit-any -- inputs as providers get them, which have no types */
import * as pulumi from '@pulumi/pulumi';
import { PlannedCluster } from '../../../components/plannedCluster';
import { ciliumRelease } from '../../../config/addOns/ciliumRelease';
import { planCluster, type ClusterPlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { validate } from '../../../config/validate';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { rawStack, REPOSITORY } from '../../support/stack-files';
import { allRegistered } from './allRegistered';

export interface Registration {
  type: string;
  name: string;
  /** With plain secrets, as mocks receive them. */
  inputs: Record<string, any>;
  opts: pulumi.CustomResourceOptions;
  /** Names of the resources it depends on. */
  dependsOn: string[];
  parent: string;
  /** Top-level inputs that are secret. */
  secrets: string[];
}

export const TOKEN = 'prox-ops@pve!test=00000000-0000-4000-8000-000000000000';
const SCHEMATIC = 'talos:imageFactory/schematic:Schematic';
/** The function that runs talosctl. */
export const VALIDATION = 'command:local:run';

/** The configuration of the production stack file, with a change. */
export function configuration(change: (raw: Record<string, any>) => void = () => undefined): StackConfig {
  const raw = rawStack(join(REPOSITORY, 'Pulumi.prod.yaml'));
  change(raw);
  return validate(raw);
}

/** All resources that the cluster's components register, with their options, which mocks do not receive. */
export class Recording {
  private constructor(
    readonly plan: ClusterPlan,
    readonly all: Registration[],
    /** Arguments of each function call, by token. */
    readonly calls: { token: string; inputs: Record<string, any> }[],
    /** Names of the resources in the order in which they were created, and the validations (`validating`, `validation`). Templates of slot b take longest. */
    readonly created: string[],
  ) {}

  /**
   * @param unknownSchematic records a preview in which the schematic is not known yet, because an extension was added.
   * @param slowValidation no validation ends while other resources are still created.
   * @param refusal every validation fails with this text.
   * @param idOf gives each resource its id.
   */
  static async of(
    config: StackConfig,
    plan = planCluster(config),
    { beforeKubernetes = false, unknownSchematic = false, slowValidation = false, refusal = '', idOf = idByName } = {},
  ): Promise<Recording> {
    const inputs = new Map<string, Record<string, any>>();
    const calls: Recording['calls'] = [];
    const created: string[] = [];
    const mocks: pulumi.runtime.Mocks = {
      newResource: async (args) => {
        inputs.set(`${args.type} ${args.name}`, args.inputs);
        if (args.name.startsWith('template-b-')) await aWhile();
        created.push(args.name);
        const unknown = unknownSchematic && args.type === SCHEMATIC;
        return { id: unknown ? '' : idOf(args), state: { ...args.inputs, ...outputs(args.type) } };
      },
      call: async ({ token, inputs: given }) => {
        calls.push({ token, inputs: given });
        if (token === VALIDATION) {
          if (refusal !== '') throw new Error(refusal);
          created.push('validating');
          let before: number;
          do {
            before = inputs.size;
            await aWhile();
          } while (slowValidation && inputs.size > before);
          created.push('validation');
        }
        return { ...given, talosConfig: 'context: test' };
      },
    };
    await pulumi.runtime.setMocks(mocks, undefined, undefined, unknownSchematic);
    const seen: { type: string; name: string; props: Record<string, unknown>; opts: pulumi.CustomResourceOptions }[] =
      [];
    const record: pulumi.ResourceTransformation = ({ type, name, props, opts }) => {
      seen.push({ type, name, props, opts });
      return undefined;
    };
    const cilium = ciliumRelease(config, REPOSITORY);
    const args = { config, plan, proxmoxToken: pulumi.secret(TOKEN), cilium, beforeKubernetes };
    const options = { transformations: [record] };
    const parent = new pulumi.ComponentResource('prox-ops:cluster:Cluster', config.cluster.name, {}, options);
    await allRegistered(() => new PlannedCluster(args, { parent }));
    const all = await Promise.all(
      seen.map(async ({ type, name, props, opts }) => ({
        type,
        name,
        inputs: inputs.get(`${type} ${name}`) ?? {},
        opts,
        dependsOn: await namesOf(opts.dependsOn),
        parent: opts.parent ? await nameOf(opts.parent) : '',
        secrets: await secretsIn(props),
      })),
    );
    return new Recording(plan, all, calls, created);
  }

  /** The resource with this name. */
  get(name: string): Registration {
    const found = this.all.filter((registration) => registration.name === name);
    if (found.length !== 1) throw new Error(`expected one resource ${name}, found ${found.length}`);
    return found[0] as Registration;
  }

  ofType(type: string): Registration[] {
    return this.all.filter((registration) => registration.type === type);
  }
}

function idByName({ name }: pulumi.runtime.MockResourceArgs): string {
  return `${name}-id`;
}

async function aWhile(): Promise<void> {
  for (let turns = 0; turns < 200; turns += 1) await setImmediate();
}

/** Values that the providers would compute. */
function outputs(type: string): object {
  if (type === 'talos:machine/secrets:Secrets')
    return { machineSecrets: { cluster: { id: 'x' } }, clientConfiguration: { clientKey: 'y' } };
  if (type.endsWith(':Mark')) return { status: 'due' };
  if (type === 'talos:cluster/kubeconfig:Kubeconfig') return { kubeconfigRaw: 'apiVersion: v1' };
  return {};
}

async function namesOf(dependsOn: unknown): Promise<string[]> {
  const given = await Promise.all([dependsOn].flat().map(opened));
  const list = given.flat().filter((resource) => resource !== undefined) as pulumi.Resource[];
  return (await Promise.all(list.map(nameOf))).sort();
}

/** An output that a preview does not know has no resources, also not for the engine. */
function opened(value: unknown): unknown {
  return pulumi.Output.isInstance(value)
    ? Promise.race([new Promise((resolve) => value.apply(resolve)), aWhile()])
    : value;
}

/** The last part of a URN is the resource's name. */
async function nameOf(resource: pulumi.Resource): Promise<string> {
  const urn = await new Promise<string>((resolve) => resource.urn.apply(resolve));
  return urn.split('::').slice(3).join('::');
}

async function secretsIn(props: Record<string, unknown>): Promise<string[]> {
  const flags = await Promise.all(
    Object.entries(props).map(async ([name, value]) => ({ name, secret: await isSecret(value) })),
  );
  return flags.filter(({ secret }) => secret).map(({ name }) => name);
}

async function isSecret(value: unknown): Promise<boolean> {
  return pulumi.Output.isInstance(value) ? pulumi.isSecret(value) : false;
}

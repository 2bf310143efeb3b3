import * as pulumi from '@pulumi/pulumi';
import { AddOns } from '../../../components/addOns';
import { FirstBuild } from '../../../components/lifecycle/firstBuild';
import { type AddonsPlan, planCluster, wantsAddOns } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { production } from '../../support/stack-files';
import { allRegistered } from './allRegistered';

export interface Registration {
  type: string;
  name: string;
  inputs: Record<string, unknown> & { metadata?: Metadata; rules?: { verbs: string[] }[] };
  opts: pulumi.CustomResourceOptions;
}

interface Metadata {
  name: string;
  namespace?: string;
  labels: Record<string, string>;
  annotations: Record<string, string>;
}

const NONE: AddonsPlan = {
  driverAccess: false,
  nvidiaRuntimeClass: false,
  linstorHostDevices: [],
  automation: false,
  cilium: false,
  gitops: false,
};

/** Token for the repository of the GitOps tool. */
export const KEY = 'key-of-the-repository';

export interface Built {
  /** Objects and providers. */
  found: Registration[];
  cluster: pulumi.Resource;
}

/** Everything that the add-ons of the production stack register, with its options. @param status of the charts' records. */
export async function buildAddOns(
  addons: Partial<AddonsPlan>,
  change: (config: StackConfig) => void = () => undefined,
  status = 'due',
): Promise<Built> {
  const config = production();
  change(config);
  const plan = { ...planCluster(config), addons: { ...NONE, ...addons } };
  const found: Registration[] = [];
  await pulumi.runtime.setMocks({
    newResource: ({ type, name, inputs }) => {
      const known = found.find((one) => one.type === type && one.name === name);
      if (known) known.inputs = inputs as Registration['inputs'];
      return { id: `${name}-id`, state: { ...inputs, ...(inputs.addOn && { status }) } };
    },
    call: () => ({}),
  });
  // Mocks do not receive a resource's options, but transformations do.
  const record: pulumi.ResourceTransformation = ({ type, name, opts }) => {
    found.push({ type, name, inputs: {}, opts });
    return undefined;
  };
  const cluster = new pulumi.ComponentResource('test:Cluster', 'whole');
  const kubeconfig = pulumi.secret('kind: Config');
  const firstBuild = new FirstBuild();
  firstBuild.follow(cluster);
  const args = {
    firstBuild,
    config,
    plan,
    kubeconfig,
    cluster,
    cilium: { chart: 'cilium', values: {} },
    gitopsKey: pulumi.secret(KEY),
  };
  await allRegistered(
    () => wantsAddOns(plan) && new AddOns('prod', args, { transformations: [record] }).installGitOps([]),
  );
  const isObject = ({ type }: Registration) => type.startsWith('kubernetes:') || type.startsWith('pulumi:providers');
  return { found: found.filter(isObject), cluster };
}

import { createHash } from 'node:crypto';
import type { Document } from 'yaml';
import { planCluster } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { validate } from '../../config/validate';
import { CONFIGURATION_TYPE, DATA_DISK_SIZE_TYPE, VM_TYPE } from '../../driver/engine/state/state';
import { SECRETS_TYPE } from '../../driver/engine/state/stateEntries';
import { bundleText } from '../../driver/features/secrets/bundle';
import { splitUrn } from '../../driver/run/urn';
import { Recording } from '../components/support/recording';
import type { Finished } from './engine-lab';
import { plansFor, type Resource as ModelledResource } from './planned-methods';
import { someSecrets } from './secrets-bundle';
import { rawText } from './stack-files';

/** What a rollout would do. Nodes are sorted names. */
export interface Effects {
  /** Why there is no plan. */
  refused?: string;
  /** The nodes that the procedure changes one by one, by its method. */
  methods: Record<string, string[]>;
  /** Nodes whose VM or machine configuration is changed by an update, at the same time as others. */
  atOnce: string[];
  /** Nodes whose new settings are only stored, for their next replacement. */
  stored: string[];
  /** Changes of resources that belong to no node, like `templates created`. */
  shared: string[];
}

interface Resource {
  urn: string;
  ops: string[];
}

type Plan = Record<'prepare' | 'inPlace', Resource[]> & { nodes: { name: string; action: string }[] };

/** Resources without a node that matter to an operator. */
const SHARED: [type: RegExp, name: string][] = [
  [/^proxmoxve:index\/vmLegacy:/, 'templates'],
  [/^proxmoxve:download\//, 'images'],
  [/^kubernetes:/, 'objects in Kubernetes'],
  [/^talos:(cluster|machine)\//, 'kubeconfig'],
];

const PERMANENT = /cannot change on the running node/;
const NO_PLAN = { methods: {}, atOnce: [], stored: [], shared: [] };
const DELETES_SECRETS: Effects = { ...NO_PLAN, refused: 'the Talos secrets are protected' };

/** The effects in the output of `prox-ops plan --json`. */
export function effectsOf({ stdout, output }: Finished): Effects {
  if (output.includes('would delete the Talos secrets')) return DELETES_SECRETS;
  if (!stdout.includes('"nodes"') || PERMANENT.test(output)) return refusalIn(output);
  return effectsOfPlan(JSON.parse(stdout) as Plan);
}

/** The same without an engine or a cluster. Needs talosctl. @param built the stack file of the cluster. */
export async function modelledEffects(built: Document): Promise<(edited: Document) => Promise<Effects>> {
  const configOf = (file: Document): StackConfig => validate(rawText(file.toString()));
  const planOf = await plansFor(configOf(built), bundleText(await someSecrets()), sharedResources);
  return async (edited) => {
    const { nodes, prepare, remaining, refusals } = await planOf(configOf(edited));
    if (remaining.some(({ urn, ops }) => splitUrn(urn).type === SECRETS_TYPE && ops.includes('delete')))
      return DELETES_SECRETS;
    return refusals.length > 0 ? refusalIn(refusals.join('\n')) : effectsOfPlan({ nodes, prepare, inPlace: remaining });
  };
}

/** What the real program describes outside of its nodes. */
async function sharedResources(config: StackConfig): Promise<ModelledResource[]> {
  const plan = planCluster(config);
  // The ids of schematics and images follow from their inputs.
  const idOf = ({ inputs }: { inputs: { schematic?: string; fileName?: string } }): string =>
    createHash('sha256')
      .update(inputs.schematic ?? inputs.fileName ?? '')
      .digest('hex');
  const { all } = await Recording.of(config, { ...plan, nodes: [plan.first] }, { idOf });
  return all
    .filter(({ type, parent }) => parent !== plan.first.name && SHARED.some(([kind]) => kind.test(type)))
    .map(({ type, name, inputs, opts: { ignoreChanges = [], replaceOnChanges = [] } }) => ({
      ...{ type, urn: `urn:pulumi:test::prox-ops::prox-ops:cluster:Cluster$${type}::${name}`, node: '', parent: '' },
      // The provider cannot update an image.
      ...{ inputs, ignoreChanges, replaceOnChanges: [...replaceOnChanges, 'url'] },
    }));
}

/** @throws Error for a reason that the page does not explain. */
function refusalIn(text: string): Effects {
  if (!PERMANENT.test(text)) throw new Error(text);
  return { ...NO_PLAN, refused: 'see [Talos settings](#talos-settings)' };
}

function effectsOfPlan(plan: Plan): Effects {
  const methods: Effects['methods'] = {};
  for (const { name, action } of plan.nodes) methods[action] = sorted([...(methods[action] ?? []), name]);
  const isOfMachine = ({ urn }: Resource) =>
    [VM_TYPE, CONFIGURATION_TYPE, DATA_DISK_SIZE_TYPE].includes(splitUrn(urn).type);
  const nodesOf = (resources: Resource[]) => sorted(resources.flatMap((one) => nodeOf(one) ?? []));
  return {
    methods,
    atOnce: nodesOf(plan.inPlace.filter(isOfMachine)),
    stored: nodesOf(plan.inPlace.filter((one) => !isOfMachine(one))),
    shared: sharedOf([...plan.prepare, ...plan.inPlace].filter((one) => nodeOf(one) === undefined)),
  };
}

function nodeOf({ urn }: Resource): string | undefined {
  return urn.includes('prox-ops:node:TalosNode') ? /^k8s-[a-z]+-\d+/.exec(splitUrn(urn).name)?.[0] : undefined;
}

function sorted(names: string[]): string[] {
  return [...new Set(names)].sort();
}

function sharedOf(changes: Resource[]): string[] {
  return SHARED.flatMap(([type, name]) => {
    const own = changes.filter(({ urn }) => type.test(splitUrn(urn).type));
    const replaced = ({ ops }: Resource) => ops.some((op) => op.includes('replace'));
    const plain = own.filter((change) => !replaced(change));
    const done: [what: string, of: Resource[]][] = [
      ['created', plain.filter(({ ops }) => ops.includes('create'))],
      ['replaced', own.filter(replaced)],
      ['changed', plain.filter(({ ops }) => ops.includes('update'))],
      ['removed', plain.filter(({ ops }) => ops.includes('delete'))],
    ];
    return done.filter(([, of]) => of.length > 0).map(([what]) => `${name} ${what}`);
  });
}

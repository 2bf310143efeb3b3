import { named, counted } from '@prox-ops/operations/runtime/words';
import { isUsersChange } from '../engine/pulumi/changes';
import {
  BOOTSTRAP_TYPE,
  CONFIGURATION_TYPE,
  DATA_DISK_TYPE,
  HEALTH_GATE_TYPE,
  RELEASE_TYPE,
  SCHEMATIC_TYPE,
  VM_TYPE,
} from '../engine/state/state';
import { usersKindOf, usersResourceText } from '../engine/state/usersResources';
import { isUsersResource, splitUrn } from '../run/urn';

const KINDS: Record<string, string> = {
  [VM_TYPE]: 'VM',
  [CONFIGURATION_TYPE]: 'machine configuration',
  [DATA_DISK_TYPE]: 'data disk',
  [SCHEMATIC_TYPE]: 'extension list',
  [BOOTSTRAP_TYPE]: 'etcd cluster',
  'proxmoxve:download/file:File': 'Talos image',
  'talos:machine/secrets:Secrets': 'Talos secrets bundle',
  'talos:cluster/kubeconfig:Kubeconfig': 'kubeconfig',
  [RELEASE_TYPE]: 'Helm release',
};

/** What an operator calls a resource. Undefined if it exists only in Pulumi's state. */
function kindOf(urn: string): string | undefined {
  const { type, types } = splitUrn(urn);
  if (isUsersResource(urn)) return type.startsWith('pulumi:') ? undefined : usersKindOf(type);
  if (type === VM_TYPE && types.includes('prox-ops:template:NodeTemplates')) return 'VM template';
  const isInternal = /^(pulumi|prox-ops|pulumi-nodejs):/.test(type);
  return KINDS[type] ?? (isInternal ? undefined : type.split(':').at(-1));
}

/** `2 Talos images and your own nas (VM)`. Empty if all of them exist only in the state. */
export function resourcesText(resources: { urn: string; type?: string }[]): string {
  const shown = resources.filter(({ urn }) => kindOf(urn) !== undefined);
  const ofUser = shown.filter(({ type = '' }) => isUsersChange({ type }));
  const kinds = shown.filter((one) => !ofUser.includes(one)).flatMap(({ urn }) => kindOf(urn) ?? []);
  const counts = [...Map.groupBy(kinds, (kind) => kind)].map(([kind, all]) => counted(all.length, kind));
  const own = ofUser.length > 0 ? [`your own ${named(ofUser.map(usersResourceText))}`] : [];
  return named([...counts, ...own], Infinity);
}

const DONE: Record<string, string> = {
  create: 'created',
  update: 'updated',
  delete: 'deleted',
  import: 'imported',
  'create-replacement': 'recreated',
};

/** `created VM work-1`. Undefined for a step that changes nothing that an operator can see. */
export function stepText({ op, urn }: { op: string; urn: string }): string | undefined {
  const { type, types, name } = splitUrn(urn);
  const subject =
    types.includes('prox-ops:node:TalosNode') && !isUsersResource(urn)
      ? name.replace(/-(vm|turn|config\w*)$/, '')
      : name;
  if (type === HEALTH_GATE_TYPE && op === 'create') return `${subject} has joined the cluster`;
  const [done, kind] = [DONE[op], kindOf(urn)];
  return done && kind && `${done} ${kind} ${subject}`;
}

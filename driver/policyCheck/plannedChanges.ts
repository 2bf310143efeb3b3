import type { ResourceChange } from '../engine/pulumi/changes';

export const ACTIONS = ['replace', 'delete', 'create', 'update', 'other'] as const;

/** The pending change of a resource. */
export interface PlannedChange {
  action: (typeof ACTIONS)[number];
  urn: string;
  /** `NodeReady` */
  type: string;
  name: string;
  node: string | undefined;
  /** Properties that an update or a replacement changes, as the provider reports them. */
  paths: string[];
}

/** One entry for each changed resource. Ignores components and the stack, which only group resources. */
export function plannedChanges(changes: ResourceChange[]): PlannedChange[] {
  const real = changes.filter(({ type }) => type !== 'pulumi:pulumi:Stack' && !/^prox-ops:/.test(type));
  return real.map((change) => {
    const action = actionOf(change);
    const paths = action === 'update' || action === 'replace' ? (change.paths ?? []) : [];
    const type = change.type.split(/[:/]/).at(-1) ?? change.type;
    return { action, urn: change.urn, type, name: change.name, node: change.node, paths };
  });
}

function actionOf({ ops }: ResourceChange): PlannedChange['action'] {
  const has = (pattern: RegExp) => ops.some((op) => pattern.test(op));
  if (has(/replace/)) return 'replace';
  if (has(/^create/)) return 'create';
  if (has(/^delete/)) return 'delete';
  return has(/^update/) ? 'update' : 'other';
}

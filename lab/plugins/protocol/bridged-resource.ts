import { changedKeys } from './plan.js';
import type {
  CheckCall,
  Checked,
  CreateCall,
  DeleteCall,
  DiffCall,
  Difference,
  ReadCall,
  Resource,
  State,
  UpdateCall,
} from './provider.js';
import { member, text } from './read-value.js';
import { containsUnknown, isMap, Secret, UNKNOWN } from './values.js';
import type { PropertyMap, Value } from './values.js';

/** Properties of the Terraform resource behind a bridged one. */
export interface TerraformResource {
  /** Uses Terraform's plugin framework: diffs name changed properties without details. */
  framework?: boolean;
  /** Version of its state schema. */
  version?: number;
  /** Upgrades a state of version 0 to the current version. */
  upgrade?: (state: PropertyMap) => PropertyMap;
  /** Fields of its `timeouts`. */
  timeouts?: readonly string[];
}

const META = '__meta';
const DELTA = '__pulumi_raw_state_delta';

/**
 * Stores a resource's state like a bridged plugin: Pulumi's properties, the version of Terraform's state, and how to
 * convert one to the other. A state that was edited by hand is refused.
 */
export class BridgedResource implements Resource {
  constructor(
    private readonly inner: Resource,
    private readonly terraform: TerraformResource,
  ) {}

  check(call: CheckCall): Checked | Promise<Checked> {
    return this.inner.check(call);
  }

  async diff(call: DiffCall): Promise<Difference> {
    const difference = await this.inner.diff({ ...call, olds: this.parse(call.olds) });
    if (this.terraform.framework !== true) return difference;
    const { changes, replaces = [], ...rest } = difference;
    const replacing = changedKeys(new Map([...changes].filter(([, { replace }]) => replace)));
    return {
      ...rest,
      changes: new Map(),
      plainKeys: [...changedKeys(changes)],
      replaces: [...replacing, ...replaces],
    };
  }

  async create(call: CreateCall): Promise<State> {
    const { id, properties } = await this.inner.create(call);
    if (call.preview) return { id, properties: this.withId(properties, UNKNOWN) };
    return { id, properties: this.store(id, properties) };
  }

  async read(call: ReadCall): Promise<(State & { inputs: PropertyMap }) | undefined> {
    const state = await this.inner.read({ ...call, properties: this.parse(call.properties) });
    return state && { ...state, properties: this.store(state.id, state.properties) };
  }

  async update(call: UpdateCall): Promise<PropertyMap> {
    const properties = await this.inner.update({ ...call, olds: this.parse(call.olds) });
    const id = properties['id'] ?? call.id;
    return call.preview ? this.withId(properties, id) : this.store(id, properties);
  }

  delete(call: DeleteCall): Promise<void> {
    return this.inner.delete({ ...call, properties: this.parse(call.properties) });
  }

  private withId(properties: PropertyMap, id: Value): PropertyMap {
    return { ...properties, id };
  }

  /** As in the real provider: `timeouts` without one of its fields fails, after the operation has succeeded. */
  private store(id: Value, properties: PropertyMap): PropertyMap {
    const { version = 0, timeouts = [] } = this.terraform;
    const given = member(properties['timeouts']);
    if (given && timeouts.some((name) => given[name] === undefined))
      throw new Error('recovered raw state does not byte-for-byte match the original raw state');
    const state = this.withId(properties, id);
    return {
      ...state,
      ...(version > 0 && { [META]: JSON.stringify({ schema_version: String(version) }) }),
      [DELTA]: deltaOf(state) ?? {},
    };
  }

  private parse(stored: PropertyMap): PropertyMap {
    if (Object.keys(stored).length === 0) return stored;
    const { [META]: meta, [DELTA]: delta, ...state } = stored;
    if (containsUnknown(state)) throw new Error('unknown values cannot be serialized');
    if (delta !== undefined) applyDelta(delta, state);
    const { schema_version: version = '0' } = JSON.parse(text(meta) || '{}') as { schema_version?: string };
    const { upgrade } = this.terraform;
    return upgrade && Number(version) < (this.terraform.version ?? 0) ? upgrade(state) : state;
  }
}

/** Records which values are objects and which are lists; nothing for a plain value. */
function deltaOf(value: Value | undefined): PropertyMap | undefined {
  if (value instanceof Secret) return deltaOf(value.value);
  if (Array.isArray(value)) return { arr: { el: deltasOf(Object.entries(value)) } };
  return isMap(value) ? { obj: { ps: deltasOf(Object.entries(value)) } } : undefined;
}

function deltasOf(members: [string, Value | undefined][]): PropertyMap {
  const deltas = members.map(([name, value]) => [name, deltaOf(value)] as const);
  return Object.fromEntries(deltas.filter(([, delta]) => delta !== undefined));
}

/** @throws Error when the value contains an object that was not recorded. */
function applyDelta(delta: Value | undefined, value: Value | undefined): void {
  const known = member(delta) ?? {};
  if (isMap(value)) {
    if (known['obj'] === undefined) throw new Error(FOREIGN);
    const members = member(member(known['obj'])?.['ps']);
    for (const [name, inner] of Object.entries(value)) if (!name.startsWith('__')) applyDelta(members?.[name], inner);
  } else if (Array.isArray(value)) {
    const elements = member(member(known['arr'])?.['el']);
    for (const [index, inner] of value.entries()) applyDelta(elements?.[index], inner);
  }
}

const FOREIGN =
  `Data integrity error: "${DELTA}" does not apply cleanly to the resource state\n\n` +
  `If you are editing the state manually, try removing the "${DELTA}" key and run Pulumi again.`;

import { checkInputs } from './check.js';
import { inputsFromState, markSecrets, plan, planCreation } from './plan.js';
import type { Plan } from './plan.js';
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
import type { Schema } from './schema.js';
import type { PropertyMap } from './values.js';

/** Input of a plan. A new resource has no state. */
export interface PlannedFrom {
  inputs: PropertyMap;
  state?: PropertyMap;
}

/**
 * A bridged resource whose read does nothing, so that a refresh never finds drift, and whose delete only removes the
 * state. Subclasses implement create and update.
 */
export abstract class PlannedResource implements Resource {
  constructor(protected readonly schema: Schema) {}

  /** Executes the planned operation and returns the new state. */
  protected abstract make(planned: PropertyMap, call: CreateCall): Promise<State>;
  protected abstract change(planned: PropertyMap, call: UpdateCall): Promise<PropertyMap>;

  /** Fills in values that are known before the operation. */
  protected refine(...[planned]: [PropertyMap, PlannedFrom]): Promise<PropertyMap> | PropertyMap {
    return planned;
  }

  /** With Terraform's plugin framework, defaults appear only in the outputs. */
  check(call: CheckCall): Checked | Promise<Checked> {
    const { failures } = checkInputs(this.schema, call.news);
    return { inputs: markSecrets(this.schema, call.news), failures };
  }

  async diff(call: DiffCall): Promise<Difference> {
    return { changes: (await this.plan(call)).changes };
  }

  async create(call: CreateCall): Promise<State> {
    const planned = await this.refine(planCreation(this.schema, call.inputs), { inputs: call.inputs });
    if (call.preview) return { id: '', properties: markSecrets(this.schema, planned) };
    const { id, properties } = await this.make(planned, call);
    return { id, properties: markSecrets(this.schema, properties) };
  }

  read(call: ReadCall): Promise<(State & { inputs: PropertyMap }) | undefined> {
    if (Object.keys(call.properties).length === 0)
      return Promise.reject(new Error(`Resource Import Not Implemented: ${call.urn}`));
    const properties = markSecrets(this.schema, call.properties);
    const inputs = inputsFromState(call.inputs, call.properties);
    return Promise.resolve({ id: call.id, properties, inputs: markSecrets(this.schema, inputs) });
  }

  async update(call: UpdateCall): Promise<PropertyMap> {
    const { planned } = await this.plan(call);
    return markSecrets(this.schema, call.preview ? planned : await this.change(planned, call));
  }

  delete(...calls: [DeleteCall]): Promise<void> {
    calls[0].log('debug', 'only the state is dropped');
    return Promise.resolve();
  }

  protected async plan(call: DiffCall): Promise<Plan> {
    // Only resources of the plugin framework support the star.
    const inputs = call.ignoreChanges.includes('*') ? call.olds : call.news;
    const first = plan(this.schema, call.olds, inputs, call.ignoreChanges);
    const refined = await this.refine(first.planned, { inputs, state: call.olds });
    return refined === first.planned ? first : plan(this.schema, call.olds, refined, call.ignoreChanges);
  }
}

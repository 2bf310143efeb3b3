import { PlannedResource } from '../protocol/planned-resource.js';
import type { PlannedFrom } from '../protocol/planned-resource.js';
import type { State } from '../protocol/provider.js';
import { text } from '../protocol/read-value.js';
import { string } from '../protocol/schema.js';
import { UNKNOWN } from '../protocol/values.js';
import type { PropertyMap } from '../protocol/values.js';

/** Registers a schematic with Talos' image factory. @returns its id. */
async function register(factory: string, schematic: string): Promise<string> {
  const response = await fetch(`${factory.replace(/\/+$/, '')}/schematics`, { method: 'POST', body: schematic });
  if (!response.ok) throw new Error(`HTTP ${response.status}: ${(await response.text()).trim()}`);
  return ((await response.json()) as { id: string }).id;
}

/**
 * talos:imageFactory/schematic:Schematic. Its id is the schematic's hash. As in the real provider: an update registers
 * the new schematic and changes the output `id`, but the engine keeps the old id.
 */
export class SchematicResource extends PlannedResource {
  constructor(private readonly factory: () => string) {
    super({ schematic: string(), id: string({ outputOnly: true }) });
  }

  protected override refine(planned: PropertyMap, { state }: PlannedFrom): PropertyMap {
    return planned['schematic'] === state?.['schematic'] ? planned : { ...planned, id: UNKNOWN };
  }

  protected async make(planned: PropertyMap): Promise<State> {
    return { id: await this.post(planned, 'create'), properties: planned };
  }

  protected async change(planned: PropertyMap): Promise<PropertyMap> {
    return { ...planned, id: await this.post(planned, 'update') };
  }

  private async post(planned: PropertyMap, what: string): Promise<string> {
    try {
      return await register(this.factory(), text(planned['schematic']));
    } catch (error) {
      throw new Error(`failed to ${what} schematic: ${(error as Error).message}`);
    }
  }
}

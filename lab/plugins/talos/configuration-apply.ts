import { createHash } from 'node:crypto';
import { PlannedResource } from '../protocol/planned-resource.js';
import type { PlannedFrom } from '../protocol/planned-resource.js';
import type { ReadCall, State } from '../protocol/provider.js';
import { text } from '../protocol/read-value.js';
import { string } from '../protocol/schema.js';
import type { Deadline } from '../protocol/timing.js';
import { UNKNOWN, Unknown } from '../protocol/values.js';
import type { PropertyMap } from '../protocol/values.js';
import { deadlineOf } from './durations.js';
import { onMachine, untilDeadline } from './machine-api.js';
import type { Target } from './machine-api.js';
import { clientConfiguration, timeouts } from './schemas.js';

/**
 * talos:machine/configurationApply:ConfigurationApply. It is never replaced, a read never finds drift, and a delete only
 * removes the state. An apply always sends the whole configuration. It doesn't wait for the reboot or installation.
 */
export class ConfigurationApplyResource extends PlannedResource {
  constructor() {
    super({
      node: string({ required: true }),
      endpoint: string({ computed: true }),
      clientConfiguration: clientConfiguration({ required: true }),
      machineConfigurationInput: string({ required: true, secret: true }),
      applyMode: string({ default: 'auto', oneOf: ['auto', 'no_reboot'] }),
      timeouts: timeouts('create', 'update', 'delete'),
      machineConfiguration: string({ outputOnly: true, secret: true }),
      machineConfigurationHash: string({ outputOnly: true }),
      resolvedApplyMode: string({ outputOnly: true }),
    });
  }

  /** As in the real provider: a refresh drops the outputs that the schema lacks. */
  override read(call: ReadCall): ReturnType<PlannedResource['read']> {
    const own = Object.entries(call.properties).filter(([name]) => name in this.schema);
    return super.read({ ...call, properties: Object.fromEntries(own) });
  }

  protected override refine(planned: PropertyMap, { inputs }: PlannedFrom): PropertyMap {
    const refined = {
      ...planned,
      endpoint: inputs['endpoint'] ?? planned['node'],
      resolvedApplyMode: planned['applyMode'],
    };
    const config = planned['machineConfigurationInput'];
    // As in the real provider: the plan then keeps the old machineConfiguration and its hash.
    if (config instanceof Unknown || planned['node'] instanceof Unknown)
      return { ...refined, resolvedApplyMode: UNKNOWN };
    const machineConfigurationHash = createHash('sha256').update(text(config)).digest('hex');
    return { ...refined, machineConfiguration: config, machineConfigurationHash };
  }

  protected async make(planned: PropertyMap): Promise<State> {
    await apply(planned, deadlineOf(planned['timeouts'], 'create'));
    return { id: 'machine_configuration_apply', properties: planned };
  }

  protected async change(planned: PropertyMap): Promise<PropertyMap> {
    await apply(planned, deadlineOf(planned['timeouts'], 'update'));
    return planned;
  }
}

async function apply(planned: PropertyMap, deadline: Deadline): Promise<void> {
  const data = Buffer.from(text(planned['machineConfiguration']));
  const mode = text(planned['applyMode']).toUpperCase();
  try {
    await untilDeadline(deadline, () =>
      onMachine(targetOf(planned), deadline, (machine) =>
        machine.unary('machine', 'ApplyConfiguration', { data, mode }),
      ),
    );
  } catch (error) {
    throw new Error(`Error applying configuration: ${(error as Error).message}`);
  }
}

export function targetOf(properties: PropertyMap): Target {
  const node = text(properties['node']);
  return {
    node,
    endpoint: text(properties['endpoint']) || node,
    clientConfiguration: properties['clientConfiguration'],
  };
}

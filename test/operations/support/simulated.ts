import { KubernetesError, KubernetesUnreachable } from '../../../operations/src/clients/kubernetes';
import { TalosError } from '../../../operations/src/clients/talos';
import { NO_TROUBLE, Process } from '../../simulation/process';
import { sessionOf } from '../../simulation/world/clients';
import type { Session } from '../../simulation/world/session';
import { World } from '../../simulation/world/world';
import { VirtualClock } from './virtualClock';

/**
 * The simulation's world without nodes. The test plays the controllers of Kubernetes, so its pods and budgets stay as it
 * has put them. The rules for whole runs are off, because a test calls single steps.
 */
export class Simulated extends World {
  declare readonly clock: VirtualClock;
  readonly session: Session;

  constructor() {
    super({ nodes: [], controlPlanes: [], templates: [] } as never);
    this.workloads.react = () => undefined;
    this.onCall = () => NO_TROUBLE;
    this.session = sessionOf(this, new Process(this, 'here', 'test'));
  }

  protected override createClock(): VirtualClock {
    return new VirtualClock();
  }
}

/** The simulation throws the errors of the compiled product. Unit tests run its sources, whose classes are other ones. */
function rethrowForSources(error: Error): never {
  const source = [KubernetesError, KubernetesUnreachable, TalosError].find(({ name }) => name === error.name);
  throw source ? (Object.setPrototypeOf(error, source.prototype) as Error) : error;
}

/** The same client, with the errors of the sources. Its answers are copies, as if they came over the network. */
export function forSources<T extends object>(client: T): T {
  const methods = client as Record<string | symbol, (...args: unknown[]) => Promise<unknown>>;
  return new Proxy(client, {
    get:
      (_, name) =>
      (...args: unknown[]) =>
        methods[name]!(...args).then(structuredClone, rethrowForSources),
  });
}

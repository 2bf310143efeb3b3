import type { Pod } from '../../clients/kubernetesObjects.js';
import { TalosError } from '../../clients/talos.js';
import { UnexpectedOutput } from '../../clients/talosOutput.js';
import { writeTo } from '../../clients/talosWrites.js';
import { lookupError } from '../../diagnosis/unmetCondition.js';
import { waitFor, type Step } from '../../step/step.js';
import { listed, onError } from '../../runtime/errors.js';
import { unmetConditionText } from '../../lifecycle/waitUntilReady.js';
import type { PollResult } from '../../runtime/time/waiting.js';
import type { NewFailures } from './talosLogs.js';
import { ended } from '../../runtime/words.js';
import { ClusterView } from '../../cluster/view.js';

/** Something that a machine can do. @returns what is wrong with it now; undefined if it works. */
type Ability = (step: Step) => Promise<string | undefined>;

/** Seconds. Talos needs a moment to restart what a setting concerns, and until then everything still works. */
export const STABLE_FOR = 10;
/** Milliseconds between two reads of a machine that has a trouble. */
const READ_EVERY = 2_000;
const REGISTRY_ANSWERS = 15;
const MOST_REGISTRIES = 8;
/** No registry has it. Talos does not ask the registry for an image that the machine has already. */
const NO_IMAGE = `sha256:${'0'.repeat(64)}`;

/**
 * What a machine could do before a change, and so must do after it. Kubernetes shows none of this in time: a node stays
 * Ready for most of a minute without its kubelet, and a wrong name server or mirror shows only at the next lookup or pull.
 */
export class MachineChecks {
  private constructor(
    private readonly abilities: Ability[],
    /** Conditions of Talos that were not met before. */
    private readonly excused: string[],
  ) {}

  /** Call before the change. */
  static async record(step: Step): Promise<MachineChecks> {
    const pods = await ClusterView.of(step).pods();
    const all = [resolvesNames, readsTime, ...repositoriesOf(pods).map(reachesRegistry)];
    const [{ unmet }, ...troubles] = await Promise.all([
      step.session.talos.machineStatus(step.node.address),
      // One request also fails if this machine sleeps.
      ...all.map(async (ability) => (await ability(step)) && ability(step)),
    ]);
    const working = all.filter((_, index) => troubles[index] === undefined);
    return new MachineChecks(working, unmet.map(nameOf));
  }

  /** For a machine of which nothing was recorded: only its services must run. */
  static minimal(): MachineChecks {
    return new MachineChecks([], ['time', 'network']);
  }

  /**
   * Waits until all of it works again.
   * @param timeout in seconds. @param failures ends the wait early. @throws Error with what does not work.
   */
  async awaitWorking(step: Step, timeout: number, failures?: NewFailures): Promise<void> {
    const [{ clock }, { talos }] = [step.ctx, step.session];
    let stableSince = clock.elapsed();
    let logsReadAt = clock.elapsed();
    const look = async (): Promise<PollResult<void>> => {
      const trouble = await this.troubleOfTalos(step);
      if (trouble !== undefined) stableSince = clock.elapsed();
      const endsIn = stableSince + STABLE_FOR * 1000 - clock.elapsed();
      // A log keeps its lines, so that of a healthy machine can wait until the end.
      if (endsIn <= 0 || (trouble && clock.elapsed() - logsReadAt >= READ_EVERY)) {
        logsReadAt = clock.elapsed();
        await failures?.assertNoneLasts(step);
      }
      if (trouble) return { ...trouble, endsIn: READ_EVERY };
      if (endsIn > 0) return { waiting: `its services must stay healthy for ${STABLE_FOR} s`, endsIn };
      const lost = (await Promise.all(this.abilities.map((ability) => ability(step)))).flatMap((one) => one ?? []);
      return lost.length === 0 ? { done: undefined } : { waiting: listed(lost), endsIn: READ_EVERY };
    };
    const watchStatus = talos.watchStatus?.bind(talos, step.node.address);
    await waitFor(step, {
      timeout: Math.max(timeout, 2 * STABLE_FOR),
      look,
      ...(watchStatus && { watch: [watchStatus] }),
      onTimeout: ({ waiting, seconds }) => {
        throw new Error(`The machine did not work within ${seconds} s (rollout.applyTimeout): ${ended(waiting)}`);
      },
    });
  }

  private async troubleOfTalos(step: Step): Promise<Exclude<PollResult<never>, { done: never }> | undefined> {
    try {
      const { stage, unmet } = await step.session.talos.machineStatus(step.node.address);
      // The static pods have their own wait.
      const fresh = unmet.filter((condition) => ![...this.excused, 'staticPods'].includes(nameOf(condition)));
      if (fresh.length > 0) return { waiting: unmetConditionText(fresh), error: fresh.join('; ') };
      return stage === 'running' ? undefined : { waiting: `Talos is ${stage}` };
    } catch (error) {
      if (!(error instanceof TalosError || error instanceof UnexpectedOutput)) throw error;
      return { waiting: 'its Talos API does not answer', error: error.message };
    }
  }
}

/** `services: kubelet not healthy` -> `services` */
function nameOf(condition: string): string {
  return condition.replace(/:.*/s, '');
}

const resolvesNames: Ability = async ({ session, node }) => {
  const error = await lookupError({ talos: session.talos, address: node.address });
  return error && `no name server answers (${error.replace(/^talosctl .*?(?=lookup )/, '')})`;
};

const readsTime: Ability = ({ session, node }) =>
  troubleWith(session.talos.clock(node.address), 'its time server does not answer');

function reachesRegistry(repository: string): Ability {
  return async ({ session, node }) => {
    try {
      await writeTo({ talos: session.talos, node }, 'pullImage', `${repository}@${NO_IMAGE}`, 'cri', REGISTRY_ANSWERS);
    } catch (error) {
      if (!(error instanceof TalosError)) throw error;
      if (error.trouble !== 'not-found') return `it cannot pull images from ${registryOf(repository)}`;
    }
    return undefined;
  };
}

/** One repository of each registry that the cluster's pods use. */
function repositoriesOf(pods: Pod[]): string[] {
  const images = pods.flatMap(({ spec }) => spec?.containers ?? []).flatMap(({ image }) => image ?? []);
  const repositories = images.map((image) => image.replace(/@.*/, '').replace(/:[^/]*$/, ''));
  return [...new Map(repositories.map((one) => [registryOf(one), one])).values()].slice(0, MOST_REGISTRIES);
}

function registryOf(repository: string): string {
  return /^([^/]*[.:][^/]*|localhost)\//.exec(repository)?.[1] ?? 'docker.io';
}

function troubleWith(request: Promise<unknown>, what: string): Promise<string | undefined> {
  const asText = onError([TalosError, UnexpectedOutput], ({ message }) => `${what} (${message})`);
  return request.then(() => undefined, asText);
}

import {
  resumeKustomizations,
  suspendKustomizations,
  type KustomizationName,
} from '@prox-ops/operations/systems/flux/index';
import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { ended, withNext } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { messageOf, CommandError, ExitCode } from '../../run/exit';
import type { RunLog } from '../../run/runLog';
import { bestEffort } from '../common/bestEffort';

/** Suspends Flux Kustomizations during a rollout, and resumes them at its end. */
export class FluxSuspension {
  private names: KustomizationName[] = [];

  constructor(
    private readonly kubernetes: Kubernetes,
    private readonly run: { log: RunLog; runId: string },
  ) {}

  /** Call it before any node is changed. @throws CommandError when a Kustomization cannot be suspended. */
  async suspend(names: KustomizationName[]): Promise<void> {
    if (names.length === 0) return;
    this.names = names;
    try {
      for (const name of await this.suspendAll())
        this.run.log.progress(`Kustomization ${name} was suspended already, and stays suspended`);
    } catch (error) {
      const why = messageOf(error);
      throw new CommandError(
        withNext(
          `The run has stopped before the next node, because Flux could not be suspended: ${ended(why)} A part of it may be suspended.`,
          proxOps('roll'),
        ),
        ExitCode.blocked,
      );
    }
  }

  /** Call it before each node: another run that ended before this one had the rollout lease has resumed them. */
  async suspendAgain(): Promise<void> {
    if (this.names.length > 0)
      await bestEffort(this.run.log, 'Flux', () => this.suspendAll(), 'Flux may not be suspended.');
  }

  /** @returns those that someone else has suspended. */
  private async suspendAll(): Promise<string[]> {
    const { ours, others } = await suspendKustomizations(this.kubernetes, this.names, this.run.runId);
    for (const name of ours) this.run.log.progress(`suspended Kustomization ${name}`);
    return others;
  }

  /** Also resumes what a crashed run suspended. @returns false when the Kubernetes API did not answer. */
  resume(): Promise<boolean> {
    const resume = async (): Promise<void> => {
      for (const name of await resumeKustomizations(this.kubernetes))
        this.run.log.progress(`resumed Kustomization ${name}`);
    };
    const left = `Flux may still be suspended. To resume it, run ${proxOps('roll')}`;
    return bestEffort(this.run.log, 'Flux', resume, left);
  }
}

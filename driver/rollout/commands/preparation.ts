import { startFirstProbes } from '@prox-ops/operations/checks/earlyProbes';
import { NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import type { StackConfig } from '../../../config/schema';
import type { ResourceChange } from '../../engine/pulumi/changes';
import { UpdateError } from '../../engine/pulumi/engine';
import type { PlannedNode, Plan } from '../../plan/rollPlan';
import { CommandError } from '../../run/exit';
import { mayPrecedeTemplates, neededBy, prepareFor, removeBegunTemplates } from '../common/prepare';
import type { Run } from '../common/run';
import { pullKubernetesImages } from '../methods/kubernetesImages';
import { stepOptions } from '../node/procedureRun';
import { nodeInputs } from '../node/runningNode';

/**
 * Creates the templates and other shared resources of a rollout, each when it is due. Their update holds the lock of the state, and
 * may hang or fail, so it never runs while a node is out of service that could do without it. Each method returns why it has failed.
 */
export class Preparation {
  private left: ResourceChange[];
  private hasBegunTemplates: boolean;
  private isFirstNode = true;

  /** @param plan `removed` has the templates whose creation was interrupted, if the user has confirmed their removal. */
  constructor(
    private readonly run: Run,
    private readonly config: StackConfig,
    { prepare, removed }: Pick<Plan, 'prepare' | 'removed'>,
  ) {
    this.left = prepare;
    this.hasBegunTemplates = removed.length > 0;
  }

  /** Whether the change of this node needs something that does not exist yet. */
  lacks(node: PlannedNode): boolean {
    return neededBy(this.config, this.left, [node]).length > 0;
  }

  /** For nodes that are out of service. */
  onlyFor(nodes: PlannedNode[]): Promise<string | undefined> {
    const needed = neededBy(this.config, this.left, nodes);
    return failureOf(async () => {
      if (this.hasBegunTemplates) await removeBegunTemplates(this.run, needed);
      await this.create(needed);
    });
  }

  /** For a node that is in service. @param nodes the changes that are left, beginning with its own. */
  async beforeNode(nodes: PlannedNode[]): Promise<string | undefined> {
    const { run, isFirstNode } = this;
    const [next] = nodes as [PlannedNode];
    this.isFirstNode = false;
    const mayWait = this.left.length === 0 || (await mayPrecedeTemplates(run, this.left, next));
    const [failure] = mayWait ? [] : await Promise.all([this.finish(), isFirstNode && startTestPods(run, next)]);
    return failure ?? (isFirstNode ? failureOf(() => pullKubernetesImages(run, nodes)) : undefined);
  }

  finish(): Promise<string | undefined> {
    return failureOf(async () => {
      if (this.hasBegunTemplates) await removeBegunTemplates(this.run);
      this.hasBegunTemplates = false;
      await this.create(this.left);
    });
  }

  private async create(prepare: ResourceChange[]): Promise<void> {
    if (prepare.length === 0) return;
    if (this.run.signal.aborted) throw new CommandError('The run was stopped on request.');
    await prepareFor(this.run, { prepare, nodes: [] }, 'roll');
    this.left = this.left.filter((change) => !prepare.includes(change));
  }
}

/** They run while the node waits for the templates. If they cannot start, its check starts them, and reports why. */
async function startTestPods(run: Run, { name }: PlannedNode): Promise<void> {
  await nodeInputs(run.stack, name)
    .then(({ inputs }) => new NodeSteps(inputs, stepOptions(run, name)).withoutLease('preflight', startFirstProbes))
    .catch(() => undefined);
}

async function failureOf(prepare: () => Promise<void>): Promise<string | undefined> {
  try {
    await prepare();
    return undefined;
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    const what = error instanceof UpdateError ? 'The templates and images could not be prepared.\n' : '';
    return `${what}${error.message}`;
  }
}

import { runContext, runEnvironment, type RunningCommand } from '@prox-ops/operations/runtime/contract/runContext';
import { proxOps, runningCommand } from '@prox-ops/operations/runtime/findings/remedy';
import type { StackConfig } from '../../../config/schema';
import { clusterPorts } from '../../engine/access/ports';
import type { RunRecord } from '../../run/results';
import { namesOf } from '../../show/planView';
import type { Stack } from '@pulumi/pulumi/automation';
import type { Request } from '../common/request';

type Selection = Pick<Request, 'nodes' | 'replace' | 'role' | 'maxNodes'>;

/** With it, the command stays as it is. */
export const ALL_NODES: Selection = { replace: [], maxNodes: Infinity };

/**
 * The command that continues a confirmed rollout: its own selection, without the nodes that it has finished. It is kept in
 * the running command, from which the driver and its engines word all their advice.
 */
export class Continuation {
  private readonly env: Record<string, string | undefined>;
  private readonly given: RunningCommand;

  constructor(
    stack: Stack,
    private readonly selection: Selection,
    private readonly planned: string[],
    private readonly config: Pick<StackConfig, 'nodes'>,
  ) {
    this.env = clusterPorts(stack).deps.env;
    this.given = runningCommand(this.env);
    this.note(planned);
  }

  /** @param next the nodes whose change begins now. */
  follow({ nodes }: RunRecord, next: { name: string }[] = []): void {
    const left = nodes.filter(({ done }) => !done);
    const begun = [...next, ...left.filter(({ outcome }) => outcome === 'unfinished')];
    this.note(namesOf(left), namesOf(begun));
  }

  /** @param left the nodes that are not finished. @param begun those of them that may be half changed. */
  note(left: string[], begun: string[] = []): void {
    const { nodes, replace, role, maxNodes } = this.selection;
    if (nodes === undefined && role === undefined && maxNodes === Infinity) return;
    // With no node left, the last update is, and a removed node can no longer be named.
    const finished = (nodes ?? this.planned).filter((name) => name in this.config.nodes);
    const names = left.length > 0 ? left : finished;
    if (names.length === 0) return this.end();
    const forced = left.filter((name) => replace.includes(name));
    const waiting = forced.filter((name) => !begun.includes(name));
    const others = names.filter((name) => !waiting.includes(name));
    this.set({
      ...this.given,
      nodeFlags: forced.length === names.length ? flag('--replace', names) : flag('--nodes', names),
      resumeFlags: [...flag('--nodes', others), ...flag('--replace', waiting)],
    });
  }

  /** Continues this rollout. */
  command(): string {
    return proxOps('roll', runningCommand(this.env));
  }

  /** From now on, advice is no longer about this rollout. */
  end(): void {
    if (runningCommand(this.env).resumeFlags) this.set(this.given);
  }

  private set(command: RunningCommand): void {
    Object.assign(this.env, runEnvironment({ ...runContext(this.env), command }));
  }
}

function flag(name: string, nodes: string[]): string[] {
  return nodes.length === 0 ? [] : [[name, ...nodes].join(' ')];
}

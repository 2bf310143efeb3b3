import { LIFECYCLE } from '@prox-ops/operations/runtime/table';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { splitUrn } from '../run/urn';
import { operationOf, phaseOf, type Phase, type PhaseEvent } from '../run/phases';
import { PhaseTracker } from './phaseTracker';
import type { RunLog, RunNode } from '../run/runLog';

const STEPS = LIFECYCLE.map(({ step }) => step).join('|');
const NODE_RESOURCE = new RegExp(`^(.+)-(?:identity|vm|config|${STEPS})$`);

/** Logs the phases of each node during an engine update of many nodes. A node is finished after the phase `last`. */
export class ClusterProgress {
  private readonly begun = new Map<string, { since: number; tracker: PhaseTracker }>();
  private readonly ended = new Set<string>();

  constructor(
    private readonly log: RunLog,
    private readonly nodes: RunNode[],
    private readonly last: Phase,
  ) {}

  add(event: EngineEvent): void {
    const metadata = operationOf(event);
    if (!metadata) return;
    const { name, type } = splitUrn(metadata.urn);
    const node = this.nodes.find((candidate) => candidate.name === NODE_RESOURCE.exec(name)?.[1]);
    const change = node && phaseOf(event);
    if (change) this.addPhase(node, change);
    else if (event.resOutputsEvent && !['same', 'read'].includes(metadata.op) && !node)
      this.log.progress(`${metadata.op} ${type.split(':').at(-1) ?? ''} ${name}`);
  }

  private addPhase(node: RunNode, change: PhaseEvent): void {
    this.begin(node).note(change);
    if (change.state === 'failed') this.end(node, 'unfinished');
    else if (change.state === 'finished' && change.phase === this.last) this.end(node, 'finished');
  }

  private begin({ name, from, to }: RunNode): PhaseTracker {
    const known = this.begun.get(name);
    if (known) return known.tracker;
    const tracker = new PhaseTracker(name, this.log);
    const index = this.begun.size;
    this.begun.set(name, { since: Date.now(), tracker });
    this.log.emit({ type: 'node.started', node: name, index, of: this.nodes.length, from, to });
    return tracker;
  }

  private end({ name }: RunNode, outcome: 'finished' | 'unfinished'): void {
    if (this.ended.has(name)) return;
    this.ended.add(name);
    const ms = Date.now() - (this.begun.get(name)?.since ?? Date.now());
    this.log.emit({ type: 'node.finished', node: name, outcome, ms });
  }
}

import { LIFECYCLE } from '@prox-ops/operations/runtime/contract/table';
import type { EngineEvent, StepEventMetadata } from '@pulumi/pulumi/automation';
import { splitUrn } from '../../run/urn';
import { operationOf, phaseOf, type Phase, type PhaseEvent } from '../../run/phases';
import { PhaseTracker } from './phaseTracker';
import type { RunLog, RunNode } from '../../run/runLog';
import type { DataDiskInputs } from '@prox-ops/operations/lifecycle/dataDiskProviders';
import { DATA_DISK_TYPE } from '../../engine/state/state';
import { stepText } from '../../show/resourceWords';
import { nodeLog, type NodeLog } from './procedureRun';

const STEPS = LIFECYCLE.map(({ step }) => step).join('|');
const NODE_RESOURCE = new RegExp(`^(.+)-(?:identity|vm|config|${STEPS})$`);

/** Logs the phases of each node during an engine update of many nodes. A node is finished after the phase `last`. */
export class ClusterProgress {
  private readonly logged: NodeLog;
  private readonly trackers = new Map<string, PhaseTracker>();
  private readonly ended = new Set<string>();

  constructor(
    private readonly log: RunLog,
    private readonly nodes: RunNode[],
    private readonly last: Phase,
    /** Nodes whose data disks existed before the update. */
    private readonly foundDisks: readonly string[] = [],
  ) {
    this.logged = nodeLog(log, nodes, 'finished');
  }

  add(event: EngineEvent): void {
    const metadata = operationOf(event);
    if (!metadata) return;
    const { name, type } = splitUrn(metadata.urn);
    const node = this.nodes.find((candidate) => candidate.name === NODE_RESOURCE.exec(name)?.[1]);
    const change = node && phaseOf(event);
    if (change) this.addPhase(node.name, change);
    if (node || !event.resOutputsEvent) return;
    const text = type === DATA_DISK_TYPE ? this.dataDiskText(metadata) : stepText(metadata);
    if (text !== undefined) this.log.progress(text);
  }

  /** Deleting this resource keeps the disk, and creating it finds a disk that was kept. */
  private dataDiskText({ op, old, new: next }: StepEventMetadata): string | undefined {
    const { order, volume } = ((next ?? old)?.outputs ?? {}) as Partial<DataDiskInputs>;
    // Without a volume, the VM itself owns the disk.
    if (!order || !volume) return undefined;
    const disk = `the data disk of ${order.node} (${volume})`;
    if (op === 'delete') return `kept ${disk}`;
    if (op !== 'create') return undefined;
    return this.foundDisks.includes(order.node) ? `found ${disk} again` : `created ${disk}`;
  }

  private addPhase(name: string, change: PhaseEvent): void {
    this.logged.started(name);
    const tracker = this.trackers.get(name) ?? new PhaseTracker(name, this.log);
    this.trackers.set(name, tracker);
    tracker.note(change);
    const isOver = change.state === 'failed' || (change.state === 'finished' && change.phase === this.last);
    if (!isOver || this.ended.has(name)) return;
    this.ended.add(name);
    this.logged.ended(name, change.state === 'failed' ? 'unfinished' : 'changed');
  }
}

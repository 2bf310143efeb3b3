import type { Recorded } from '../world/events.js';
import type { Report } from './verdict.js';

/** I19: an adoption changes no machine, and restarts nothing. It may set the tags, notes and start options of a VM. */
export class AdoptionRule {
  /** How many commands of an adoption are running. */
  private commands = 0;
  /** By VM id. A template, and a VM that has never run as a node, may be changed. */
  private readonly nodes = new Map<number, string>();

  constructor(private readonly report: Report) {}

  async during<T>(work: () => Promise<T>): Promise<T> {
    this.commands += 1;
    try {
      return await work();
    } finally {
      this.commands -= 1;
    }
  }

  addNode(vmid: number, name: string): void {
    this.nodes.set(vmid, name);
  }

  /** @param checked false for what is done by hand. */
  onEvent(event: Recorded, checked: boolean): void {
    if (event.type === 'machine.running') this.addNode(event.vmid, event.node);
    const node = 'vmid' in event && event.vmid !== undefined ? this.nodes.get(event.vmid) : undefined;
    const harm = checked ? harmOf(event) : undefined;
    if (node !== undefined && harm !== undefined) this.onHarm(node, harm);
    // A staged configuration, and one with other labels, are no change of the running machine.
    if (checked && event.type === 'api.write' && event.api === 'talos')
      this.onHarm(event.subject, `got the request ${event.method}`);
    if (event.type === 'vm.deleted') this.nodes.delete(event.vmid);
  }

  onHarm(node: string, harm: string): void {
    if (this.commands > 0) this.report('I19', `${node} ${harm} during its adoption`, { node });
  }
}

function harmOf(event: Recorded): string | undefined {
  switch (event.type) {
    case 'machine.changed':
      return 'got another machine configuration';
    case 'vm.changed':
      return 'got other hardware';
    case 'vm.stop-requested':
      return event.how === 'reset' ? 'was reset' : 'was asked to stop';
    case 'machine.down':
      return 'went down';
    case 'vm.deleted':
      return 'lost its VM';
    default:
      return undefined;
  }
}

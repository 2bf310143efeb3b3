import semver from 'semver';
import type { StackView } from './edits';
import type { ByHand, TrueNode } from './site';

/** The changes by hand that the owner has neither kept nor undone. No run may take one away. */
export class Undecided {
  private changes: { node: string; change: ByHand; before: TrueNode }[] = [];

  add(node: string, change: ByHand, before: TrueNode): void {
    const known = this.changes.find((one) => one.node === node && one.change.what === change.what);
    if (known) known.change = change;
    else this.changes.push({ node, change, before });
  }

  /** The owner follows advice about this node. */
  decide(node: string | undefined): void {
    this.changes = this.changes.filter((one) => one.node !== node);
  }

  /** An edit decides, too: it removes the node, or asks for what the machine has, or for a newer release. */
  follow(stack: StackView): void {
    this.changes = this.changes.filter(({ node, change, before }) => {
      const wanted = node in stack.nodes && { ...stack.release(node), memory: stack.size(node, 'memory') };
      return wanted && has(wanted, change) !== true && !isOvertaken(change, before, wanted);
    });
  }

  /** @returns a sentence for each change that is gone. */
  async lost(read: () => Promise<Record<string, TrueNode>>): Promise<string[]> {
    const nodes = this.changes.length > 0 ? await read() : {};
    return this.changes
      .filter(({ node, change, before }) => has(before, change) !== true && has(nodes[node] ?? {}, change) === false)
      .map(({ node, change }) => `${node} has lost an undecided change by hand: ${JSON.stringify(change)}`);
  }
}

function isOvertaken(change: ByHand, before: TrueNode, wanted: Pick<TrueNode, 'talos' | 'kubernetes'>): boolean {
  const isNewer = (part: keyof typeof wanted, than: string): boolean =>
    wanted[part] !== before[part] && semver.gt(wanted[part], than);
  if (change.what === 'upgrade') return isNewer('talos', change.talos);
  return change.what === 'kubelet' && isNewer('kubernetes', change.version);
}

/** Undefined if that is not known now, or does not count: a new VM runs, and is on the host of the stack file. */
function has({ talos, kubernetes, memory, sysctls }: Partial<TrueNode>, change: ByHand): boolean | undefined {
  if (change.what === 'upgrade') return talos ? talos === change.talos : undefined;
  if (change.what === 'kubelet') return kubernetes ? kubernetes === change.version : undefined;
  if (change.what === 'memory') return memory === change.memory;
  if (change.what === 'patch') return sysctls?.[change.sysctl] === change.value;
  return undefined;
}

interface Candidate {
  node: string;
  /** False when only its key in etcd is left. */
  alive: boolean;
}

/** Talos' election of the machine with the VIP: a queue in etcd. It does not ask whether an API server works. */
export class VipElection {
  private queue: Candidate[] = [];

  constructor(
    /** Calls `expire` when a key's lease has run out. */
    private readonly afterLease: (expire: () => void) => void,
    private readonly onChange: () => void,
  ) {}

  get holder(): string | undefined {
    const [first] = this.queue;
    return first?.alive ? first.node : undefined;
  }

  /** Its etcd is healthy. If it was the holder before it booted, it deletes its old key. */
  campaign(node: string): void {
    if (this.candidate(node)) return;
    if (this.queue[0]?.node === node) this.queue.shift();
    this.queue.push({ node, alive: true });
    this.onChange();
  }

  /** Its kubelet stops while its etcd runs. Only the holder reacts, and queues up again. */
  resign(node: string): void {
    if (this.holder !== node) return;
    this.queue.shift();
    this.campaign(node);
  }

  /** Its etcd is gone, so it cannot delete its key. */
  abandon(node: string): void {
    const candidate = this.candidate(node);
    if (!candidate) return;
    candidate.alive = false;
    this.afterLease(() => {
      this.queue = this.queue.filter((other) => other !== candidate);
      this.onChange();
    });
    this.onChange();
  }

  private candidate(name: string): Candidate | undefined {
    return this.queue.find(({ node, alive }) => alive && node === name);
  }
}

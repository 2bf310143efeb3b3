import { AdoptedHistory } from '../../adopted/adoptedHistory';
import { product } from '../../product';
import type { RollRequest } from '../../request';
import type { Symptoms } from '../../world/symptoms';
import { edited } from '../edits';
import { ProxmoxHistory } from '../proxmoxHistory';
import type { Ended } from '../site';
import { BadDayOwner } from './badDayOwner';
import type { Cut } from './cuts';
import { inject } from './inject';
import type { Outages } from './outages';
import { healthText } from './unknownDay';

const { eventText } = product('build/driver/show/text');

type Cluster = Partial<NonNullable<RollRequest['storages']>> & { oneControlPlane?: true };

/**
 * For a test of one bad day. The hosts odin, thor and loki have c1 and w1, c2 and w2, and c3 and w3, and frey is free. With
 * `adopted: 'ISO'`, the nodes use DHCP and have the names of adopted/shapes.ts.
 */
export class BadDay {
  readonly outages: Outages;
  private readonly owner: BadDayOwner;

  private constructor(
    readonly site: ProxmoxHistory,
    /** What has happened, for the message of an assertion. */
    readonly story: string[],
  ) {
    this.owner = new BadDayOwner(site, (line) => void story.push(`> ${line}`));
    this.outages = this.owner.outages;
  }

  static async start({ adopted, oneControlPlane, ...cluster }: Cluster = {}): Promise<BadDay> {
    const story: string[] = [];
    const storages = { system: 'local-lvm', data: 'local-lvm', ...cluster };
    const site = await (adopted
      ? AdoptedHistory.adopt({ ...storages, adopted }, story)
      : ProxmoxHistory.start(storages, story, oneControlPlane));
    const day = new BadDay(site, story);
    await day.owner.backUp();
    return day;
  }

  /** @param values by their keys, such as `nodes.w1.memory`. */
  edit(values: Record<string, unknown>): void {
    const edits = Object.entries(values).map(([key, value]) => ({ key, value }));
    this.site.text = edited(this.site.text, edits);
  }

  /** What `prox-ops status` prints. */
  async status(): Promise<string> {
    return (await this.site.readStatus()).printed;
  }

  /** What `prox-ops health` prints. */
  health(node?: string): Promise<string> {
    return healthText(this.site, node);
  }

  /** Gives a node, or `VIP`, a fault. Two minutes pass. @returns its repair. */
  async inject(node: string, symptoms: Symptoms): Promise<() => Promise<void>> {
    const repair = await this.site.inProxmox(() => inject(this.site, node, symptoms));
    return () => this.site.inProxmox(repair);
  }

  /** The same, but the fault begins with the next boot of the node, such as in a rollout. */
  injectAtBoot(node: string, symptoms: Symptoms): () => Promise<void> {
    const { machines, clock } = this.site.site.world;
    const { onBoot } = machines;
    let repair = (): void => undefined;
    machines.onBoot = (vm) => {
      onBoot(vm);
      if (vm.name !== node) return;
      machines.onBoot = onBoot;
      clock.after(0, () => void (repair = inject(this.site, node, symptoms)));
    };
    return () => this.site.inProxmox(() => repair());
  }

  /** @param line such as `roll --replace w2`. @returns in `printed` also the run's events. */
  async run(line: string, killedAt?: number): Promise<Ended & { printed: string }> {
    const { events } = this.site.site;
    const first = events.length;
    const ended = await this.site.run(line.split(' '), killedAt);
    const lines = events.slice(first).flatMap((event) => eventText(event) ?? []);
    return { ...ended, printed: [...lines, ended.output].join('\n') };
  }

  /** Runs `roll`, and cuts it. @returns whether it had enough writes for that. */
  async cutRun(cut: Cut): Promise<boolean> {
    await this.owner.take({ does: 'cut', ...cut, seed: 1 });
    return this.owner.wasCut;
  }

  /** Does what prox-ops advises. @throws Broken unless that ends with a whole cluster and its data, and breaks no rule. */
  followAdvice(): Promise<void> {
    return this.owner.take({ does: 'settle', seed: 1 });
  }
}

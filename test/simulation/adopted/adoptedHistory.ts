import { AdoptionRule } from '../../../lab/monitor/adoption.js';
import { ProxmoxHistory } from '../histories/proxmoxHistory';
import type { Ended, Meanwhile } from '../histories/site';
import { NO_TROUBLE } from '../process';
import type { RollRequest } from '../request';
import { adopt } from './adopt';
import { firstUp } from './firstUp';
import { makeByHand, ManualMetadata } from './handmade';
import { SHAPES, type ShapeName } from './shapes';

type Storages = NonNullable<RollRequest['storages']> & { adopted: ShapeName };

/** A cluster that its owner has built without prox-ops, after `adopt` and the first `up`. */
export class AdoptedHistory extends ProxmoxHistory {
  private readonly manual = new ManualMetadata(this.site.world);

  /** @param beforeUp what the owner does between `adopt` and `up`. */
  static async adopt(
    storages: Storages,
    story?: string[],
    beforeUp?: (history: AdoptedHistory) => void,
  ): Promise<AdoptedHistory> {
    const history = new AdoptedHistory(true, story, storages);
    await history.build(storages);
    await history.checkingI19(async () => {
      await history.outside('adopt', (process) => adopt(history.site, process));
      beforeUp?.(history);
      await history.read('up', (options) => firstUp(options).then(() => true));
    });
    return history;
  }

  override async run(args: string[], killedAt?: number, meanwhile?: Meanwhile): Promise<Ended> {
    const ended = await super.run(args, killedAt, meanwhile);
    const nodes = this.site.world.api.all('/api/v1/nodes');
    this.manual.forgetAllBut(nodes.map(({ metadata }) => metadata.name as string));
    return ended;
  }

  override flaws(): string[] {
    return [...super.flaws(), ...this.manual.lost()];
  }

  protected override makeVms(storages: Storages): Promise<void> {
    const { world } = this.site;
    makeByHand(world, SHAPES[storages.adopted], storages);
    this.deletions.claim(world.plan.nodes.map(({ vmId }) => vmId));
    return Promise.resolve();
  }

  /** The rule of the lab's monitor watches Proxmox. Nothing at all may be written to Talos, Kubernetes or LINSTOR. */
  private async checkingI19(act: () => Promise<void>): Promise<void> {
    const { world } = this.site;
    const rule = new AdoptionRule((_, what) => world.truth.violate(`I19: ${what}`));
    for (const { name, vmId } of world.plan.nodes) rule.addNode(vmId, name);
    const stop = this.hosts.events.subscribe((event) => rule.onEvent(event, true));
    world.trouble = ({ system, request, writes }) => {
      if (writes && system !== 'proxmox') rule.onHarm('the cluster', `got the request ${request}`);
      return NO_TROUBLE;
    };
    await rule.during(act).finally(stop);
    world.trouble = () => NO_TROUBLE;
  }
}

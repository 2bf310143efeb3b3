import { isUpToDate } from '../../../lab/linstor/model/drbd.js';
import { isDiskless } from '../../../lab/linstor/model/state.js';
import type { Consent } from '../../../lab/monitor/consent.js';
import { type HostLayout, leftOnOneHost, unannouncedLosses, type VmPlace } from '../../../lab/monitor/host-layout.js';
import type { SimulatedSite } from '../site';
import type { Hosts } from './hosts';

/** Checks I21 with the rule of the lab's monitor. */
export class HostWatch {
  /** A node keeps its place while it has no VM. */
  private readonly places = new Map<string, VmPlace>();
  private readonly lost = new Set<string>();

  constructor(
    private readonly site: SimulatedSite,
    private readonly hosts: Hosts,
    private readonly consent: Consent,
  ) {
    hosts.events.on('vm.deleted', ({ name, by, dataDiskKept }) => {
      if (by === 'hand' && !dataDiskKept) this.lost.add(site.world.nodesByVm.get(name) ?? name);
    });
  }

  async during<T extends { exitCode: unknown }>(run: () => Promise<T>): Promise<T> {
    const { events, world } = this.site;
    const [before, first] = [this.layout(), events.length];
    const ended = await run();
    const warnings = events.slice(first).flatMap((event) => (event.type === 'preflight' ? event.warnings : []));
    const after = this.layout();
    const isNamed = (volume: string): boolean => {
      const { namespace, name } = world.api.at(`/api/v1/persistentvolumes/${volume}`)?.spec.claimRef ?? {};
      return [volume, `${namespace}/${name}`].some((one) => this.consent.accepts(`oneHost:${one}`));
    };
    const losses = [...leftOnOneHost(before, after, isNamed), ...unannouncedLosses(before, after, warnings)];
    if (ended.exitCode === 0) for (const what of losses) world.truth.violate(`I21: ${what}`);
    return ended;
  }

  private layout(): HostLayout {
    const { machines, linstor } = this.site.world;
    for (const { node, vmId, isClone, running } of machines.vms.values()) {
      const place = this.hosts.cluster.placeOf(vmId);
      if (node && !isClone && place) this.places.set(node.name, place);
      if (node && !isClone && running) this.lost.delete(node.name);
    }
    const volumes = [...linstor.model.cluster.definitions.values()].map(({ name, replicas }) => {
      const complete = [...replicas.values()].filter(
        (one) => !isDiskless(one) && (isUpToDate(one) || !one.node.online),
      );
      return [name, complete.map(({ node }) => ({ node: node.name, disk: 'data' as const }))] as const;
    });
    const voters = machines.etcd.members.filter(({ learner }) => !learner).map(({ hostname }) => hostname);
    return { places: new Map(this.places), voters, volumes: new Map(volumes), lost: new Set(this.lost) };
  }
}

import type { MachineConfiguration } from './configuration.js';
import type { FleetContext, Guest } from './context.js';
import { Listener } from './rpc/listener.js';
import { Router } from './rpc/router.js';
import type { ServerIdentity } from './trust.js';
import { until } from './waiting.js';

type Mode = 'maintenance' | 'configured';

/**
 * Opens and closes the Talos API of a machine during one boot. The fault talos-unreachable keeps it closed, and so does a
 * configuration that cuts the machine off.
 */
export class MachineApi {
  private listener: Listener | undefined;
  private mode: Mode | undefined;
  private wanted: { mode: Mode; identity: ServerIdentity } | undefined;
  private queue: Promise<void> = Promise.resolve();

  constructor(
    private readonly fleet: FleetContext,
    private readonly guest: Guest,
    private readonly signal: AbortSignal,
  ) {
    const stop = fleet.world.faults.onChange(({ name }) => {
      if (name !== 'talos-unreachable') return;
      this.apply('immediate').catch((error: unknown) => fleet.failed(`talos ${guest.node}`, error));
    });
    signal.addEventListener('abort', stop, { once: true });
  }

  /** Mode of the open API; undefined while it is closed. */
  get listens(): Mode | undefined {
    return this.listener && this.mode;
  }

  /**
   * Opens the API; without a configuration, in maintenance mode. A worker gets its certificate from a control plane
   * node, so it waits until there is one. @throws the signal's reason when the boot ends first.
   */
  async serve(configuration: MachineConfiguration | undefined): Promise<void> {
    // Without an address, the machine has no network.
    if (this.guest.address === '') return;
    // Do not stay in maintenance mode while waiting for the certificate.
    if (this.listens !== 'configured') await this.close('graceful');
    const identity = await this.identity(configuration);
    this.wanted = { mode: configuration ? 'configured' : 'maintenance', identity };
    await this.apply('graceful');
  }

  /** Call when the machine has lost its network, or has it back. */
  followNetwork(): Promise<void> {
    return this.apply('graceful');
  }

  async close(how: 'immediate' | 'graceful'): Promise<void> {
    this.wanted = undefined;
    await this.apply(how);
  }

  private async identity(configuration: MachineConfiguration | undefined): Promise<ServerIdentity> {
    const { trust } = this.fleet;
    const { node, address } = this.guest;
    if (!configuration) return trust.selfSigned(node, address);
    if (configuration.role === 'controlplane') return trust.ownIdentity(configuration, node, address);
    await until(
      () => this.fleet.guests().some((guest) => isControlPlaneOf(guest, configuration)),
      (listener) => this.fleet.onChange(listener),
      this.signal,
    );
    return (await trust.issuedIdentity(configuration, node, address))!;
  }

  /** Applies changes one at a time, because the old listener must close before a new one can use the address. */
  private apply(how: 'immediate' | 'graceful'): Promise<void> {
    this.queue = this.queue.catch(() => undefined).then(() => this.change(how));
    return this.queue;
  }

  private async change(how: 'immediate' | 'graceful'): Promise<void> {
    const before = this.listener;
    this.listener = undefined;
    await before?.close(how);
    const { wanted, guest, fleet } = this;
    if (!wanted || this.signal.aborted || fleet.world.faults.has('talos-unreachable', guest.node)) return;
    if (guest.boot?.network.cutOff === true) return;
    const router = new Router(guest, fleet.peers, fleet.methods, wanted.mode);
    this.listener = await Listener.open(guest.address, fleet.world.network.ports.talos, wanted.identity, router);
    this.mode = wanted.mode;
    this.fleet.changed();
  }
}

function isControlPlaneOf({ boot }: Guest, configuration: MachineConfiguration): boolean {
  return (
    boot?.reachable === true &&
    boot.configuration?.role === 'controlplane' &&
    boot.configuration.osAuthority.crt === configuration.osAuthority.crt
  );
}

import { statSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { stripVTControlCharacters } from 'node:util';
import { messageOf, orUndefined } from '../runtime/errors.js';
import { STANDARD_INPUT, startProgram, startWithPipe } from '../runtime/processes/startProgram.js';
import { toolErrorLine } from '../runtime/processes/toolError.js';
import { limited } from './answerSize.js';
import type { KubeObject } from './kubernetesObjects.js';
import { listInMaintenance, type MaintenanceKind, pullWithOlderApi } from './olderTalos.js';
import { secretFile } from './secretFile.js';
import { withSecretPipe } from './secretPipes.js';
import { forTalosctl } from '../talosForm/documents.js';
import * as output from './talosOutput.js';
import { parseServices, type TalosService } from './talosServices.js';
import { volumeSettings } from './talosVolumeSettings.js';
import { endWithUs } from '../runtime/processes/endWithUs.js';

export const TALOS_PORT = 50_000;

export type RebootMode = 'default' | 'powercycle' | 'force';

export type ApplyMode = 'no-reboot' | 'staged' | 'try' | 'dry-run';

export type TalosTrouble =
  /** No connection, or no answer in time. */
  | 'unreachable'
  /** The certificate is not from this cluster's CA, e.g. because the machine is in maintenance mode. */
  | 'foreign'
  | 'not-found'
  /** The installer had changed the default boot entry before the failure. */
  | 'half-installed'
  | 'other';

export class TalosError extends Error {
  override readonly name = 'TalosError';

  constructor(
    readonly trouble: TalosTrouble,
    message: string,
  ) {
    super(message);
  }
}

/** Go puts three frames around the reason why there is no connection. */
const NO_CONNECTION =
  /rpc error: code = Unavailable desc = connection error: desc = "transport: (?:Error while dialing: )?([^"]+)"/g;
/** Most nodes are older than talosctl, so this explains no failure. */
const OLDER_NODE = /^WARNING: .* is older than client version .*$/gm;
const QUICK = 15_000;
const SLOW = 60_000;
/** A connection that has stopped responding is replaced after this time. */
const WATCH = 60_000;
const SNAPSHOT = 10 * 60_000;
/** For the download of a snapshot that keeps growing. */
const LONGEST_DOWNLOAD = 24 * 3_600_000;
/** Enough to download an image over a slow connection and unpack it on a slow disk. */
const INSTALL = 15 * 60_000;
/** Time between SIGTERM and SIGKILL. */
const KILL_AFTER = 2_000;
/** Talos would stop these half way if talosctl ended with a killed run. */
const MUST_FINISH = /^(upgrade|etcd leave) /;

/** The commands of talosctl that change nothing. */
type ReadCommand =
  | ['get' | 'kubeconfig' | 'logs' | 'read' | 'time' | 'usage' | 'version', ...string[]]
  | ['etcd', 'members' | 'snapshot' | 'status', ...string[]]
  | ['service', string]
  | ['service'];

type Waiting = [deadline: number, signal?: AbortSignal, onOutput?: () => void];

/** The part of the Talos API that steps use. Every request is sent directly to the node, so it needs no other node. */
export type Talos = Omit<
  TalosCli,
  | 'clientOf'
  | 'discovered'
  | 'linkAddresses'
  | 'machineConfigurations'
  | 'maintenanceSpecs'
  | 'recoverEtcd'
  | 'secretsOf'
  | 'watchStatus'
> &
  Partial<Pick<TalosCli, 'watchStatus'>>;

/** The part of the Talos API that starts etcd from a snapshot. */
export type EtcdRecoverer = Pick<
  TalosCli,
  'machineStatus' | 'recoverEtcd' | 'etcdMembers' | 'serviceState' | 'specs' | 'systemUuid' | 'usedBytes' | 'version'
>;

/**
 * Runs talosctl, which supports all versions of the protocol. It has no timeout for nodes that accept a connection but
 * never answer, so each call sets one.
 */
export class TalosCli {
  /** @param talosconfig YAML text. @param program talosctl's path or name. */
  constructor(
    private readonly talosconfig: string,
    private readonly program = process.env['PROX_OPS_TALOSCTL'] ?? 'talosctl',
  ) {}

  async machineStatus(address: string): Promise<output.MachineStatus> {
    return answered(output.parseMachineStatus(await this.get(address, 'machinestatus')), address, 'machine status');
  }

  /**
   * Calls `onChange` whenever the machine's status may have changed, until the signal or the connection ends it. An open
   * connection hides a lockout by the firewall, so read the status itself with a new one.
   */
  async watchStatus(address: string, onChange: () => void, signal: AbortSignal): Promise<void> {
    await this.read(address, ['get', 'machinestatus', '--watch', '-o', 'json'], WATCH, signal, onChange);
  }

  /** The same as `machineStatus` without a client certificate. Only machines in maintenance mode answer. */
  async maintenanceStatus(address: string): Promise<output.MachineStatus> {
    const text = await this.getInMaintenance(address, 'machinestatus');
    return answered(output.parseMachineStatus(text), address, 'machine status');
  }

  /** The same as `specs`, for a machine in maintenance mode. */
  async maintenanceSpecs(address: string, kind: MaintenanceKind): Promise<Record<string, unknown>[]> {
    return output.parseSpecs(await this.getInMaintenance(address, kind));
  }

  /** The SMBIOS UUID of a machine of this cluster, or of one in maintenance mode. Lower case. */
  async systemUuid(address: string): Promise<string> {
    const text = await this.get(address, 'systeminformation').catch((error: unknown) => {
      if (!(error instanceof TalosError) || error.trouble !== 'foreign') throw error;
      return this.getInMaintenance(address, 'systeminformation');
    });
    const [found] = output.parseSpecs<{ uuid?: string } | undefined>(text);
    return answered(found?.uuid, address, 'UUID').toLowerCase();
  }

  async extensions(address: string): Promise<output.Extension[]> {
    return output.parseExtensions(await this.get(address, 'extensionstatuses'));
  }

  /** The `spec` of each resource of a kind. */
  async specs(address: string, kind: string): Promise<Record<string, unknown>[]> {
    return output.parseSpecs(await this.get(address, kind));
  }

  /** The volumes that Talos manages: system partitions and user volumes. */
  async volumes(address: string): Promise<output.TalosVolume[]> {
    const found = output.parseVolumes(await this.get(address, 'volumestatuses'));
    await this.addLocksToState(address, found);
    const isDue = ({ id, phase, disk }: output.TalosVolume): boolean =>
      id.startsWith('u-') && phase === 'ready' && disk !== '';
    if (!found.some(isDue)) return answered(found.length > 0 ? found : undefined, address, 'volumes');
    // A volume stays ready if its mount fails. Two kinds of resources have the short name `mountstatuses`.
    const mounted = output.parseMounts(await this.get(address, 'mountstatuses.block.talos.dev'));
    return found.map((one) => (isDue(one) && !mounted.includes(one.id) ? { ...one, unmounted: true } : one));
  }

  /** Talos 1.11 has `lockToState`, but does not report which key has opened a volume. So any of its keys may have. */
  private async addLocksToState(address: string, volumes: output.TalosVolume[]): Promise<void> {
    const unclear = volumes.filter(
      ({ id, encryption }) => /^[ur]-/.test(id) && encryption?.lockedToState === false && encryption.slot === undefined,
    );
    if (unclear.length === 0) return;
    const settings = volumeSettings(await this.machineConfiguration(address));
    for (const { id, encryption } of unclear)
      if (encryption) encryption.lockedToState = settings.get(id)?.keys.some((key) => key.lockedToState) ?? true;
  }

  /** See `parseLoopPools`. */
  async loopPools(address: string): Promise<string[]> {
    return output.parseLoopPools(await this.get(address, 'discoveredvolumes'));
  }

  /** What identifies the contents of its data disk, see `parseDataDisk`. */
  async dataDiskContents(address: string, slots?: readonly number[]): Promise<string[]> {
    const [disks, discovered] = await Promise.all([this.get(address, 'disks'), this.get(address, 'discoveredvolumes')]);
    return output.parseDataDisk(disks, discovered, slots);
  }

  /** Bytes of the image layers that containerd has downloaded, or is downloading. It deletes some after unpacking them. */
  async downloadedBytes(address: string): Promise<number> {
    const text = await this.read(address, ['usage', '/var/lib/containerd/io.containerd.content.v1.content'], QUICK);
    return answered(output.parseUsage(text), address, 'disk usage');
  }

  /** The size of all files below a directory of the machine. */
  async usedBytes(address: string, directory: string): Promise<number> {
    return answered(output.parseUsage(await this.read(address, ['usage', directory], SLOW)), address, 'disk usage');
  }

  /** The running Talos version, e.g. v1.13.0. */
  async version(address: string): Promise<string> {
    return answered(
      output.parseTalosVersion(await this.read(address, ['version', '--json'], QUICK)),
      address,
      'version',
    );
  }

  readFile(address: string, path: string): Promise<string> {
    return this.read(address, ['read', path], QUICK);
  }

  /** The kernel's boot id, which changes with every boot. */
  async bootId(address: string): Promise<string> {
    const text = await this.readFile(address, '/proc/sys/kernel/random/boot_id');
    return answered(text.trim() || undefined, address, 'boot id');
  }

  async etcdMembers(address: string): Promise<output.EtcdMember[]> {
    const members = output.parseMembers(await this.read(address, ['etcd', 'members'], QUICK));
    return answered(members.length > 0 ? members : undefined, address, 'etcd member');
  }

  async etcdStatus(address: string): Promise<output.EtcdStatus> {
    return answered(
      output.parseEtcdStatus(await this.read(address, ['etcd', 'status'], QUICK)),
      address,
      'etcd status',
    );
  }

  /** Waits as long as the download makes progress, because a large etcd behind a slow connection can take hours. */
  async etcdSnapshot(address: string, file: string): Promise<void> {
    const stalled = new AbortController();
    let received = 0;
    const watch = setInterval(() => {
      // talosctl renames this file once it is complete.
      const size = orUndefined(() => statSync(`${file}.part`).size) ?? 0;
      if (size === received) stalled.abort();
      received = size;
    }, SNAPSHOT);
    try {
      await this.read(address, ['etcd', 'snapshot', file], LONGEST_DOWNLOAD, stalled.signal);
    } catch (error) {
      if (!stalled.signal.aborted) throw error;
      throw new TalosError('unreachable', `talosctl etcd snapshot (${address}): no data for ${SNAPSHOT / 1000} s`);
    } finally {
      clearInterval(watch);
    }
  }

  async etcdForfeitLeadership(address: string): Promise<void> {
    await this.write(address, ['etcd', 'forfeit-leadership'], SLOW);
  }

  async etcdLeave(address: string): Promise<void> {
    await this.write(address, ['etcd', 'leave'], SLOW);
  }

  /** Removes a dead member. @param via address of another member. */
  async etcdRemoveMember(via: string, id: string): Promise<void> {
    await this.write(via, ['etcd', 'remove-member', id], SLOW);
  }

  /** Its containers keep running. */
  async restartKubelet(address: string): Promise<void> {
    await this.write(address, ['service', 'kubelet', 'restart'], SLOW);
  }

  /** Returns when the container has ended. The kubelet starts it again. @param id NAMESPACE/POD:CONTAINER[:ID] */
  async stopContainer(address: string, id: string): Promise<void> {
    await this.write(address, ['restart', '--namespace', 'cri', id], SLOW);
  }

  /** The static pods that its kubelet should run. Those of the control plane exist only while it has etcd. */
  async staticPods(address: string): Promise<KubeObject[]> {
    return output.parseSpecs(await this.get(address, 'staticpods'));
  }

  /** What a control plane would install in a new cluster, by the id of the manifest. Has secrets. */
  async manifests(address: string): Promise<Map<string, KubeObject[]>> {
    const text = await this.get(address, 'manifests');
    const found = output.parseObjects<{ metadata: { id: string }; spec: KubeObject[] | null }>(text);
    return new Map(found.map(({ metadata, spec }) => [metadata.id, spec ?? []]));
  }

  /** Starts a reboot and does not wait for it. */
  async reboot(address: string, mode: RebootMode): Promise<void> {
    await this.write(address, ['reboot', '--mode', mode, '--wait=false'], SLOW);
  }

  /** Starts a shutdown and does not wait for it. Pods get their grace period, but Talos does not drain the node. */
  async shutdown(address: string): Promise<void> {
    await this.write(address, ['shutdown', '--force', '--wait=false'], QUICK);
  }

  /** Downloads an image to the machine, so that a later change does not depend on the network. The signal ends talosctl. */
  async pullImage(
    address: string,
    image: string,
    namespace = 'system',
    seconds = INSTALL / 1000,
    signal?: AbortSignal,
  ): Promise<void> {
    try {
      await this.write(address, ['image', 'pull', image, '--namespace', namespace], seconds * 1000, signal);
    } catch (error) {
      if (!/Unimplemented.*machine\.ImageService/.test(messageOf(error))) throw error;
      await directly(`pull of ${image}`, address, seconds * 1000, (endpoint, deadline) =>
        pullWithOlderApi(
          endpoint,
          this.talosconfig,
          { image, namespace },
          AbortSignal.any([deadline, signal ?? deadline]),
        ),
      );
    }
  }

  /**
   * @param mode staged: it takes effect with the next boot. try: Talos reverts it after `seconds`, unless it is applied
   * again in another mode. dry-run: Talos only validates it.
   */
  async applyConfiguration(address: string, text: string, mode: ApplyMode, seconds?: number): Promise<void> {
    const timeout = seconds === undefined ? [] : ['--timeout', `${seconds}s`];
    // In any other mode, even a dry run would keep a configuration that is on trial.
    const flags = mode === 'dry-run' ? ['--mode', 'try', '--dry-run'] : ['--mode', mode, ...timeout];
    await withSecretPipe(text, (path) => this.write(address, ['apply-config', ...flags, '--file', path], SLOW));
  }

  /** The last lines of a service's log. @param source a service, or a container as NAMESPACE/POD:CONTAINER. */
  async logs(address: string, source: string): Promise<string[]> {
    const container = source.includes('/') ? ['--namespace', 'cri'] : [];
    const text = await this.read(address, ['logs', source, ...container, '--tail', '1000'], QUICK);
    // talosctl prints the escape character of a colour as four characters.
    return stripVTControlCharacters(text.replaceAll('\\x1b[', '\x1b['))
      .split('\n')
      .map((line) => (line.startsWith(`${address}: `) ? line.slice(address.length + 2) : line));
  }

  /**
   * Installs Talos from an installer image, and starts the reboot without waiting for it.
   * @param mode Talos before 1.13 has no upgrade with `force`.
   */
  async upgrade(address: string, image: string, mode: Exclude<RebootMode, 'force'> = 'default'): Promise<void> {
    // The node is already drained. The drain of talosctl would fail after the installation if the API does not answer.
    const flags = ['--reboot-mode', mode, '--drain=false', '--wait=false'];
    await this.write(address, ['upgrade', '--image', image, ...flags], INSTALL);
  }

  /** Creates an administrator's kubeconfig (YAML) on a control plane. A secret. */
  async kubeconfig(address: string): Promise<string> {
    const text = await this.read(address, ['kubeconfig', '-', '--merge=false'], QUICK);
    return answered(text || undefined, address, 'kubeconfig');
  }

  /**
   * The machine configuration (YAML) with secrets. Needs an administrator's talosconfig.
   * @param which stored: the one for the next boot. Talos lists it only if it was written since the last boot.
   */
  async machineConfiguration(address: string, which: 'active' | 'stored' = 'active'): Promise<string> {
    const id = which === 'active' ? ['v1alpha1'] : [];
    const text = await this.get(address, 'machineconfig', ...id);
    return answered(output.parseMachineConfiguration(text), address, 'machine configuration');
  }

  /** Both with one request. Without `stored`, the machine has booted since its configuration was last written. */
  async machineConfigurations(address: string): Promise<{ active: string; stored: string | undefined }> {
    const text = await this.get(address, 'machineconfig');
    const [active, stored] = ['v1alpha1', 'persistent'].map((id) => output.parseMachineConfiguration(text, id));
    return { active: answered(active, address, 'machine configuration'), stored };
  }

  /** Starts etcd from a snapshot on a machine that waits for its bootstrap. Returns before the machine has read it. */
  async recoverEtcd(address: string, snapshot: string): Promise<void> {
    await this.write(address, ['bootstrap', '--recover-from', snapshot], SNAPSHOT);
  }

  /** State of a service and its last event: `Waiting: Waiting for time sync`. For etcd, use `readEtcdState`. */
  async serviceState(address: string, service: string): Promise<string> {
    const text = await this.read(address, ['service', service], QUICK);
    return answered(output.parseService(text), address, `service ${service}`);
  }

  async services(address: string): Promise<TalosService[]> {
    return parseServices(await this.read(address, ['service'], QUICK));
  }

  async linkAddresses(address: string): Promise<output.LinkAddress[]> {
    return output.parseLinkAddresses(await this.get(address, 'addresses'));
  }

  /** All network interfaces, including those without an address. */
  async links(address: string): Promise<output.Link[]> {
    return output.parseLinks(await this.get(address, 'links'));
  }

  /** The machines of the cluster that this one has discovered. */
  async discovered(address: string): Promise<output.DiscoveredMember[]> {
    return output.parseDiscovered(await this.get(address, 'members'));
  }

  /** The time of the machine and of its time server. @param server another one, whose name the machine looks up. */
  async clock(address: string, server?: string): Promise<output.ClockReading> {
    const args: ReadCommand = server === undefined ? ['time'] : ['time', '--check', server];
    return answered(output.parseClock(await this.read(address, args, QUICK)), address, 'time');
  }

  /** Creates secrets.yaml from a control plane's machine configuration. Does not connect to a machine. */
  async secretsOf(configuration: string): Promise<string> {
    return withSecretPipe(forTalosctl(configuration), (path) =>
      this.spawn(['gen', 'secrets', '--from-controlplane-config', path, '-o', '-'], QUICK),
    );
  }

  /** Creates an administrator's talosconfig (YAML) with a new certificate. Does not connect to a machine. */
  async clientOf(secretsYaml: string): Promise<string> {
    return withSecretPipe(secretsYaml, (path) => {
      const command = ['gen', 'config', 'client', 'https://127.0.0.1:6443', '--with-secrets', path];
      return this.spawn([...command, '--output-types', 'talosconfig', '-o', '-'], QUICK);
    });
  }

  private get(address: string, kind: string, ...id: string[]): Promise<string> {
    return this.read(address, ['get', kind, ...id, '-o', 'json'], QUICK);
  }

  private async getInMaintenance(address: string, kind: MaintenanceKind): Promise<string> {
    try {
      return await this.spawn(['get', kind, '-o', 'json', '--insecure', '--nodes', address], QUICK);
    } catch (error) {
      if (!messageOf(error).includes('not implemented in maintenance mode')) throw error;
      return directly(`request for ${kind}`, address, QUICK, (endpoint, end) => listInMaintenance(endpoint, kind, end));
    }
  }

  private read(address: string, args: ReadCommand, ...waiting: Waiting): Promise<string> {
    return this.run(address, args, ...waiting);
  }

  /** ESLint refuses each use of a method that calls this one, except through `writeTo`. */
  private write(address: string, args: string[], ...waiting: Waiting): Promise<string> {
    return this.run(address, args, ...waiting);
  }

  /** A shutdown must work on a disk that is full or read-only. Only an upgrade needs a file, which it reads twice. */
  private async run(address: string, args: string[], ...waiting: Waiting): Promise<string> {
    const file = await secretFile('talosconfig', this.talosconfig).catch((error: unknown) => {
      if (args[0] === 'upgrade') throw error;
    });
    try {
      const target = ['--talosconfig', file?.path ?? STANDARD_INPUT, '--endpoints', address, '--nodes', address];
      return await this.spawn([...args, ...target], ...waiting);
    } finally {
      file?.remove();
    }
  }

  private async spawn(args: string[], deadline: number, signal?: AbortSignal, onOutput?: () => void): Promise<string> {
    const command = describeCall(args);
    const { child, ended } = args.includes(STANDARD_INPUT)
      ? startWithPipe(this.program, args, { signal, input: this.talosconfig })
      : startProgram(this.program, args, { signal });
    if (!MUST_FINISH.test(args.join(' '))) endWithUs(child);
    if (onOutput) child.stdout?.on('data', onOutput);
    let failure: TalosError | undefined;
    const stop = (trouble: TalosTrouble, why: string): void => {
      failure ??= new TalosError(trouble, `${command}: ${why}`);
      child.kill('SIGTERM');
      setTimeout(() => child.kill('SIGKILL'), KILL_AFTER).unref();
    };
    if (child.stdout) limited(child.stdout).on('error', (error) => stop('other', error.message));
    const timer = setTimeout(() => stop('unreachable', `no answer within ${deadline / 1000} s`), deadline);
    const { code, stdout, stderr } = await ended
      .finally(() => clearTimeout(timer))
      .catch((error: unknown) => {
        const next = 'install talosctl in PATH, or set PROX_OPS_TALOSCTL to its path';
        throw new TalosError('other', `could not start ${this.program}: ${messageOf(error)}; ${next}`);
      });
    if (failure) throw failure;
    if (code === 0) return stdout;
    // With a configuration that it refuses, Talos sends the differences, which may have secrets.
    const text = stderr
      .replace(/\ndiff:.*/s, '')
      .replaceAll(OLDER_NODE, '')
      .trim();
    // talosctl puts the node's address before each message of the installer.
    const own = `\n${text}`.replaceAll(`\n${targetOf(args)}: `, '\n');
    const reason = toolErrorLine(own).replace(NO_CONNECTION, '$1');
    throw new TalosError(classify(text), `${command}: ${reason || `exit code ${code}`}`);
  }
}

/** Makes a request without talosctl, and fails as talosctl does. @param deadline in milliseconds. */
async function directly<T>(
  what: string,
  address: string,
  deadline: number,
  request: (endpoint: string, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeout = AbortSignal.timeout(deadline);
  try {
    return await request(`${isIPv6(address) ? `[${address}]` : address}:${TALOS_PORT}`, timeout);
  } catch (error) {
    const why = timeout.aborted ? `no answer within ${deadline / 1000} s` : toolErrorLine(messageOf(error));
    throw new TalosError(why.startsWith('rpc error') ? classify(why) : 'unreachable', `${what} (${address}): ${why}`);
  }
}

/** The command for messages, without paths of credentials, and with its target only once. */
function describeCall(args: string[]): string {
  const end = args.findIndex((arg) => ['--talosconfig', '--nodes', '--with-secrets', '--file'].includes(arg));
  return `talosctl ${args.slice(0, end).join(' ')} (${targetOf(args)})`;
}

function targetOf(args: string[]): string {
  return args[args.indexOf('--nodes') + 1] ?? '';
}

/** If a node fails, talosctl may only print a warning and exit with 0. So an empty result is an error. */
function answered<T>(found: T | undefined, address: string, what: string): T {
  if (found === undefined) throw new output.UnexpectedOutput(`talosctl printed no ${what} of ${address}`);
  return found;
}

function classify(text: string): TalosTrouble {
  // What the installer logs for GRUB, and for sd-boot.
  if (/writing \S+\/grub\.cfg to disk|updating EFI variables/.test(text)) return 'half-installed';
  // The node has answered. The trouble with a connection or a certificate in its answer is that of its registry.
  if (/code = Unknown desc = .*failed to (pull|resolve)/s.test(text))
    return /not found/.test(text) ? 'not-found' : 'other';
  if (/x509:|remote error: tls:/.test(text)) return 'foreign';
  if (/code = NotFound|not found/.test(text)) return 'not-found';
  const unreachable =
    /code = (Unavailable|DeadlineExceeded)|connection refused|i\/o timeout|no route to host|EOF|reset by peer/;
  return unreachable.test(text) ? 'unreachable' : 'other';
}

import { whyReboot } from '../configuration-changes.js';
import { MachineConfiguration } from '../configuration.js';
import { atLeast } from '../factory/version.js';
import { whyUnreadable } from '../newer-documents.js';
import { reboot } from '../sequences.js';
import { ConfigurationRefused, validateConfiguration } from '../validation.js';
import type { CallContext, Methods, Guest, Boot } from '../context.js';
import { ADMIN } from './roles.js';
import { invalidArgument, permissionDenied, unimplemented } from './status.js';

type Mode = 'REBOOT' | 'AUTO' | 'NO_REBOOT' | 'STAGED' | 'TRY';

interface ApplyRequest {
  data: Buffer;
  mode: Mode;
  dry_run: boolean;
  try_mode_timeout: { seconds: string; nanos: number } | null;
}

/** How to apply a configuration, and Talos' message about it. */
interface Decision {
  mode: Exclude<Mode, 'AUTO'>;
  details: string;
}

const DETAILS = {
  REBOOT: 'Applied configuration with a reboot',
  NO_REBOOT: 'Applied configuration without a reboot',
  TRY: 'Applied configuration without a reboot',
  STAGED: 'Staged configuration to be applied after the next reboot',
};
const DEFAULT_TRIAL = { seconds: '60', nanos: 0 };

export const configurationMethods: Methods = {
  unary: { '/machine.MachineService/ApplyConfiguration': apply },
  streaming: {},
};

async function apply(guest: Guest, request: ApplyRequest, { roles, signal }: CallContext): Promise<object> {
  const boot = guest.boot!;
  const current = boot.configuration;
  if (current && !roles.includes(ADMIN)) throw permissionDenied('not authorized');
  // As in Talos, also a dry run or an invalid configuration leaves a trial active for good.
  if (request.mode !== 'TRY') boot.cancelRevert();
  const warnings = await validate(boot, request.data, signal);
  const next = parse(request.data);
  const { mode, details } = current
    ? decide(boot, current, next, request.mode)
    : decideInMaintenance(boot, request.mode);
  if (request.dry_run)
    return { messages: [{ mode, mode_details: `Dry run summary:\n${details} (skipped in dry-run).` }] };
  const { fingerprint } = next;
  const node = next.hostname ?? guest.node;
  boot.fleet.world.events.emit({ type: 'talos.identity', node, vmid: guest.vmid, fingerprint });
  const { seconds, nanos } = request.try_mode_timeout ?? DEFAULT_TRIAL;
  const trial = Number(seconds) + nanos / 1e9;
  if (!current) configureFromMaintenance(boot, next);
  else applyToRunning(boot, next, mode, trial);
  const note = `\nThe config is applied in 'try' mode and will be automatically reverted back in ${goDuration(trial)}`;
  return { messages: [{ mode, warnings, mode_details: details + (mode === 'TRY' ? note : '') }] };
}

async function validate(boot: Boot, data: Buffer, signal: AbortSignal): Promise<string[]> {
  const { talosctl, world } = boot.fleet;
  const warnings = await validateConfiguration(talosctl, data, world.directory, signal).catch((error: unknown) => {
    throw error instanceof ConfigurationRefused ? invalidArgument(error.message) : error;
  });
  const refusal = whyUnreadable(data.toString('utf8'), boot.system.version);
  if (refusal !== undefined) throw invalidArgument(refusal);
  return warnings;
}

function parse(data: Buffer): MachineConfiguration {
  const configuration = MachineConfiguration.parse(data.toString('utf8'));
  if (configuration) return configuration;
  throw invalidArgument(
    "the applied machine configuration doesn't contain v1alpha1 config, did you mean to patch the machine config instead?",
  );
}

function decideInMaintenance({ system }: Boot, requested: Mode): Decision {
  // Before 1.13, maintenance mode had a separate server that supported fewer modes.
  if (!atLeast(system.version, 1, 13) && requested === 'NO_REBOOT')
    throw unimplemented("apply configuration --mode='no-reboot' is not supported in maintenance mode");
  return { mode: 'NO_REBOOT', details: DETAILS.NO_REBOOT };
}

function decide(boot: Boot, current: MachineConfiguration, next: MachineConfiguration, requested: Mode): Decision {
  // Since 1.14, no change reboots a machine automatically.
  const neverReboots = atLeast(boot.system.version, 1, 14);
  if (neverReboots && requested === 'REBOOT') throw unimplemented('reboot mode is not supported');
  const reason = neverReboots ? undefined : whyReboot(current, next);
  if ((requested === 'NO_REBOOT' || requested === 'TRY') && reason !== undefined) throw invalidArgument(reason);
  if (requested !== 'AUTO') return { mode: requested, details: DETAILS[requested] };
  if (reason === undefined) return { mode: 'NO_REBOOT', details: DETAILS.NO_REBOOT };
  return { mode: 'REBOOT', details: `${DETAILS.REBOOT}: ${reason}` };
}

/** Configures a machine in maintenance mode. The fault stays-in-maintenance discards the configuration. */
function configureFromMaintenance(boot: Boot, next: MachineConfiguration): void {
  if (boot.fleet.world.faults.occurs('stays-in-maintenance', next.hostname ?? boot.guest.node)) return;
  boot.persist(next);
  boot.configure(next);
}

/** @param trial seconds until mode try is reverted. */
function applyToRunning(boot: Boot, next: MachineConfiguration, mode: Decision['mode'], trial: number): void {
  if (mode === 'TRY') boot.revertAfter(trial * 1000);
  else boot.persist(next);
  if (mode === 'REBOOT') reboot(boot, { force: false });
  else if (mode !== 'STAGED') boot.reconfigure(next);
}

function goDuration(seconds: number): string {
  return seconds < 60 ? `${seconds}s` : `${Math.floor(seconds / 60)}m${seconds % 60}s`;
}

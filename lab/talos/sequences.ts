import { randomUUID } from 'node:crypto';
import type { Outcome, Boot } from './context.js';
import type { InstalledSystem } from './disk.js';
import { afterUpgrade } from './kernel-args.js';
import type { Stage } from './status.js';
import { isAbort } from './waiting.js';

/**
 * Delay in milliseconds before the first event. talosctl subscribes to events and starts the action at the same time,
 * so it could miss earlier events.
 */
const FIRST_EVENT_DELAY = 300;

interface Phase {
  name: string;
  task: string;
  work?: () => Promise<void> | void;
}

interface Sequence {
  name: 'reboot' | 'shutdown' | 'upgrade';
  stage: Stage;
  phases: Phase[];
  outcome: Outcome;
}

/** Reboots the machine; with `force`, without stopping services. @returns the actor id in the events. */
export function reboot(boot: Boot, { force }: { force: boolean }): string {
  const phases = force ? [] : [...podPhases(), ...stopPhases(boot)];
  return start(boot, { name: 'reboot', stage: 'rebooting', phases: [...phases, REBOOT], outcome: 'reboot' });
}

/** Shuts the machine down. The etcd member remains. */
export function shutdown(boot: Boot): string {
  return start(boot, shutdownSequence(boot, 'halt'));
}

/** ACPI shutdown. Resolves when the hypervisor can cut the power. */
export async function shutdownFromOutside(boot: Boot): Promise<void> {
  await run(boot, shutdownSequence(boot, 'off'), '');
}

/** The legacy upgrade: stops everything, installs the new system and reboots. */
export function upgrade(boot: Boot, system: InstalledSystem): string {
  const { clock, durations } = boot.fleet.world;
  const install = async (): Promise<void> => {
    await clock.delay(durations.install, boot.signal);
    boot.disk.installed = afterUpgrade(boot, system);
  };
  const phases = [
    ...podPhases(),
    { name: 'stopServices', task: 'stopServicesForUpgrade', work: () => boot.node.stop() },
    { name: 'upgrade', task: 'upgrade', work: install },
    { name: 'stopEverything', task: 'stopAllServices', work: () => boot.services.stopAll() },
    REBOOT,
  ];
  return start(boot, { name: 'upgrade', stage: 'upgrading', phases, outcome: 'reboot' });
}

const REBOOT: Phase = { name: 'reboot', task: 'reboot' };

function podPhases(): Phase[] {
  return [
    { name: 'cleanup', task: 'stopAllPods' },
    { name: 'dbus', task: 'stopDBus' },
  ];
}

function stopPhases(boot: Boot): Phase[] {
  return [
    { name: 'stopServices', task: 'stopServicesForUpgrade', work: () => boot.node.stop() },
    { name: 'umount', task: 'unmountPodMounts' },
    { name: 'unmountSystem', task: 'unmountEphemeralPartition' },
    { name: 'stopEverything', task: 'stopAllServices', work: () => boot.services.stopAll() },
  ];
}

function shutdownSequence(boot: Boot, outcome: 'halt' | 'off'): Sequence {
  const { clock, durations } = boot.fleet.world;
  const halt: Phase = { name: 'shutdown', task: 'shutdown', work: () => clock.delay(durations.shutdown, boot.signal) };
  const phases = [...podPhases(), ...stopPhases(boot), halt];
  return { name: 'shutdown', stage: 'shutting down', phases, outcome };
}

function start(boot: Boot, sequence: Sequence): string {
  const actorId = randomUUID();
  const { clock } = boot.fleet.world;
  clock
    .delay(FIRST_EVENT_DELAY, boot.signal)
    .then(() => run(boot, sequence, actorId))
    .catch((error: unknown) => boot.fleet.failed(`talos ${boot.guest.node}`, error));
  return actorId;
}

/** Runs a sequence. If another one is running, it only publishes an error event. */
async function run(boot: Boot, sequence: Sequence, actorId: string): Promise<void> {
  const { name, stage, outcome } = sequence;
  const publishError = (code: string, message: string): void =>
    boot.log.publish('SequenceEvent', { sequence: name, action: 'NOOP', error: { code, message } }, actorId);
  if (!boot.beginSequence()) return publishError('LOCKED', 'sequence not started: locked');
  const before = boot.stage;
  boot.log.publish('SequenceEvent', { sequence: name, action: 'START' }, actorId);
  boot.setStage(stage);
  try {
    for (const phase of sequence.phases) await runPhase(boot, phase, actorId);
  } catch (error) {
    if (isAbort(error)) throw error;
    publishError('FATAL', `sequence failed: ${(error as Error).message}`);
    boot.endSequence();
    return boot.setStage(before);
  }
  boot.log.publish('SequenceEvent', { sequence: name, action: 'STOP' }, actorId);
  boot.finish(outcome);
}

async function runPhase(boot: Boot, { name, task, work }: Phase, actorId: string): Promise<void> {
  boot.log.publish('PhaseEvent', { phase: name, action: 'START' }, actorId);
  boot.log.publish('TaskEvent', { task, action: 'START' }, actorId);
  await work?.();
  boot.signal.throwIfAborted();
  boot.log.publish('TaskEvent', { task, action: 'STOP' }, actorId);
  boot.log.publish('PhaseEvent', { phase: name, action: 'STOP' }, actorId);
}

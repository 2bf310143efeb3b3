import type { Stack } from '@pulumi/pulumi/automation';
import { resolve } from 'node:path';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { say, sayResult, warn } from '../../../tools/print';
import { Blocked, ExitCode, messageOf } from '../../run/exit';
import { openStack, type Project } from '../../engine/project/project';
import { noteKeyBackup } from '../../features/backup/keyBackup';
import { inSession } from '../inSession';
import { agesOf, ROTATION_DAYS, agesText } from '../../features/secrets/ages';
import { fingerprint, type SecretsBundle } from '../../features/secrets/bundle';
import { mustBeSame, readCopy, readIdentities, writeCopy } from '../../features/secrets/copy';
import { heldSecrets, type HeldSecrets } from '../../features/secrets/held';
import { importSecrets } from '../../features/secrets/importing';
import { openWithConfig, projectFrom, type CommonOptions, type RunOptions } from './options';

export interface ExportOptions extends RunOptions {
  recipient?: string[];
}

export interface ImportOptions extends RunOptions {
  identity?: string;
}

/** `prox-ops secrets`: lists secrets, their age and how to renew them. Never shows a secret. */
export async function secretsCommand(options: CommonOptions): Promise<void> {
  const stack = await openStack(projectFrom(options));
  const held = await requireSecrets(stack);
  const ages = agesOf(held, new Date());
  sayResult(options, { authority: fingerprint(held.bundle), rotationDays: ROTATION_DAYS, ages }, agesText(held, ages));
}

/** `prox-ops secrets export FILE`: saves a verified copy of the secrets. */
export async function secretsExportCommand(file: string, options: ExportOptions): Promise<ExitCode> {
  const { project, stack, config } = await openWithConfig(options);
  return inSession({ project, stack, command: 'secrets export', arguments: [file], options }, async ({ log }) => {
    const held = await requireSecrets(stack);
    const path = resolve(file);
    const { recipient: recipients = [] } = options;
    await writeCopy(held.bundle, config.cluster.name, { file: path, recipients });
    await noteCopy(project, held, path);
    const how =
      recipients.length === 0 ? 'in plain text that only you can read' : `encrypted for ${recipients.join(', ')}`;
    log.progress(
      `The Talos secrets (Talos CA ${fingerprint(held.bundle)}) were saved to ${path}, ${how}, and verified.`,
    );
    return ExitCode.ok;
  });
}

/** `prox-ops secrets check FILE`: checks that a copy is complete and belongs to this cluster, and notes it for `verify`. */
export async function secretsCheckCommand(file: string, options: ImportOptions): Promise<void> {
  const project = projectFrom(options);
  const held = await requireSecrets(await openStack(project));
  mustBeSame(file, await copyFrom(file, options), held.bundle);
  await noteCopy(project, held, resolve(file));
  say(`${file} is complete, and has the secrets of this stack (Talos CA ${fingerprint(held.bundle)}).`);
}

/** The copy is good also for a user who may not write to the backend. */
async function noteCopy(project: Project, { bundle }: HeldSecrets, path: string): Promise<void> {
  await noteKeyBackup(project, bundle, path).catch((error: unknown) =>
    warn(`prox-ops verify will not count this copy, because it could not be noted: ${messageOf(error)}`),
  );
}

/** `prox-ops secrets import FILE`: restores the secrets of a stack whose state was lost. */
export async function secretsImportCommand(file: string, options: ImportOptions): Promise<ExitCode> {
  const project = projectFrom(options);
  // Read the copy before the stack is created: an unusable copy must change nothing.
  const copy = await copyFrom(file, options);
  const stack = await openStack(project, true);
  return inSession({ project, stack, command: 'secrets import', arguments: [file], options }, async ({ log }) => {
    const before = await heldSecrets(stack);
    if (before) {
      mustBeSame(file, copy, before.bundle);
      log.progress('There is nothing to import, because the state already has these secrets.');
      return ExitCode.ok;
    }
    await importSecrets(stack, copy, log.reconciled);
    mustBeSame(file, copy, (await requireSecrets(stack)).bundle);
    const next = `If the machines still run: ${proxOps('adopt --overwrite')}\nOtherwise: ${proxOps('rebuild')}`;
    log.progress(`The Talos secrets (Talos CA ${fingerprint(copy)}) were imported.\n${next}`);
    return ExitCode.ok;
  });
}

/** @throws CommandError if the state has no Talos secrets. */
export async function requireSecrets(stack: Stack): Promise<HeldSecrets> {
  const held = await heldSecrets(stack);
  if (held) return held;
  throw new Blocked(
    `The state of stack '${stack.name}' has no Talos secrets.\nTo restore them from a copy: ${proxOps('secrets import FILE')}\n` +
      `To build a new cluster with new secrets: ${proxOps('up')}`,
  );
}

export async function copyFrom(file: string, { identity }: ImportOptions): Promise<SecretsBundle> {
  return readCopy(resolve(file), identity === undefined ? [] : readIdentities(identity));
}

import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto';
import { type GuestPlace, guestPath } from '../clients/proxmox/reads.js';
import { ProxmoxError } from '../clients/proxmox/request.js';
import type { ProxmoxWriter } from '../clients/proxmox/writer.js';
import { fenced, recordProgress } from '../lease/rolloutLease.js';
import { orUndefined } from '../runtime/errors.js';
import type { Step } from '../step/step.js';
import { OWN_DESCRIPTION } from '../vmOptions/vmOptions.js';
import { plannedVm } from './plannedVm.js';
import { waitForVmLock } from './vmLock.js';

/*
 * The lease carries the owner's notes from a VM to the next one. People keep passwords in notes, and others may read the
 * lease. So its key is the hash in the ownership tag, which shows only where the notes do: in Proxmox.
 */

const CIPHER = 'aes-256-gcm';

/** The description of a VM without the line of prox-ops. */
export function ownersNotes(description: string): string {
  return description.replace(OWN_DESCRIPTION, '').trim();
}

/** Replaces the whole description. @throws ProxmoxError without its text. */
export async function writeNotes(api: Pick<ProxmoxWriter, 'call'>, vm: GuestPlace, description: string): Promise<void> {
  const query = `?description=${encodeURIComponent(description.trim())}`;
  await api.call('PUT', `${guestPath(vm)}/config${query}`).catch((error: unknown) => {
    if (!(error instanceof ProxmoxError)) throw error;
    throw new ProxmoxError(error.message.replace(query, ''), error.status, error.certificate);
  });
}

/** Call right before the VM is deleted. A new VM that is rolled back may not have the notes yet, so those in the lease stay. */
export async function saveNotes(step: Step): Promise<void> {
  if (step.ctx.change.action === 'remove') return;
  const notes = ownersNotes(await readDescription(step));
  if (notes !== '') await recordProgress(step, { notes: encrypt(notes, step.inputs.access.owner) });
}

/** Call when the node is back in service. Safe to repeat. @throws ProxmoxError; the lease then still has the notes. */
export async function restoreNotes(step: Step, saved: string): Promise<void> {
  const { writer } = step.session.proxmox;
  // The old VM may be from before ownership tags.
  const notes = decrypt(saved, step.inputs.access.owner) ?? decrypt(saved, undefined);
  if (notes === undefined)
    return step.report(`the notes of the old VM could not be decrypted: enter them in Proxmox again`, 'left to do');
  if (!(await plannedVm(step))) return;
  await waitForVmLock(step);
  const description = await readDescription(step);
  if (description.includes(notes)) return;
  await fenced(step, () => writeNotes(writer, step.node, `${description.trim()}\n\n${notes}`));
  step.report('its VM has the notes of the old one', 'routine');
}

async function readDescription({ session, node }: Step): Promise<string> {
  const { description = '' } = ((await session.proxmox.vm(node.vmId))?.config ?? {}) as { description?: string };
  return description;
}

function keyOf(owner = ''): Buffer {
  return createHash('sha256').update(`prox-ops notes\n${owner}`).digest();
}

function encrypt(text: string, owner: string | undefined): string {
  const nonce = randomBytes(12);
  const cipher = createCipheriv(CIPHER, keyOf(owner), nonce);
  const data = Buffer.concat([cipher.update(text), cipher.final()]);
  return [nonce, cipher.getAuthTag(), data].map((part) => part.toString('base64')).join('.');
}

function decrypt(saved: string, owner: string | undefined): string | undefined {
  const [nonce, tag, data] = saved.split('.').map((part) => Buffer.from(part, 'base64')) as [Buffer, Buffer, Buffer];
  return orUndefined(() => {
    const decipher = createDecipheriv(CIPHER, keyOf(owner), nonce).setAuthTag(tag);
    return Buffer.concat([decipher.update(data), decipher.final()]).toString();
  });
}

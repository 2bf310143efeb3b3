import { ProxmoxWriter } from '../clients/proxmox/writer.js';
import { realClock } from '../runtime/time/clock.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { readVolumes } from '../clients/proxmox/reads.js';
import type { Api } from '../dataDisk/holder.js';
import { awaitImage, type BuildWait } from './imageBuild.js';
import type { ProxmoxAccess } from './vmGuard.js';

export interface ImageFile {
  host: string;
  storage: string;
  /** File name without the storage. It contains release and schematic, so equal names mean equal images. */
  file: string;
}

/**
 * Call right before an image is downloaded. A refresh while a host is offline drops its images from the state. The
 * files still exist, and Proxmox would refuse the download. This deletes the file and waits for the end of the task,
 * which the provider's `overwriteUnmanaged` does not do.
 */
export async function removeStaleImage(access: ProxmoxAccess, { host, storage, file }: ImageFile): Promise<void> {
  const api = new ProxmoxWriter(access.endpoint, access.token, realClock);
  const files = await readVolumes(api, host, storage, 'import');
  const volid = `${storage}:import/${file}`;
  if (!files.some((one) => one.volid === volid)) return;
  await api.task(host, 'DELETE', `/nodes/${host}/storage/${storage}/content/${encodeURIComponent(volid)}`);
}

/** An image with its origin. */
export interface ImageSource extends ImageFile {
  url: string;
  sha256?: string | undefined;
}

/** Call right before a template is created. People delete images to free space, and the state would not notice. */
export async function restoreImage(api: Api, { host, storage, file, url, sha256 }: ImageSource): Promise<void> {
  const files = await readVolumes(api, host, storage, 'import');
  if (files.some(({ volid }) => volid === `${storage}:import/${file}`)) return;
  const verified = sha256 === undefined ? {} : { checksum: sha256, 'checksum-algorithm': 'sha256' };
  const order = new URLSearchParams({ content: 'import', filename: file, url, ...verified });
  await api.task(host, 'POST', `/nodes/${host}/storage/${storage}/download-url?${order.toString()}`);
}

/** All hosts download the same image. */
const refusals = new Map<string, Promise<string | undefined>>();

/**
 * Call before an image is downloaded. Proxmox does not report why the image factory refuses it.
 * @param slot of its release. @throws Error with the reason. Without an answer, Proxmox may still reach the factory.
 */
export async function assertImageExists(url: string, slot?: string, wait: BuildWait = {}): Promise<void> {
  const refusal = refusals.get(url) ?? awaitImage(url, wait);
  refusals.set(url, refusal);
  const reason = await refusal;
  if (reason === undefined) return;
  const isRelease = slot !== undefined && /^version \S+ is not available/.test(reason);
  const keys = url.includes('/image/') ? 'talos.extensions or releases' : 'disk.url below releases';
  const next = isRelease ? correctRelease(slot) : `correct ${keys} in the stack file`;
  throw refusalsAbout('template')(isRelease ? 'release-unknown' : 'extension-unknown', {
    object: url,
    message: `There is no image at ${url} (${reason}).`,
    remedy: next,
  }).spelledOut();
}

/** What to do about a Talos release that does not exist. */
export function correctRelease(slot: string): string {
  return `correct releases.${slot}.talos in the stack file. If ${slot} is not the active slot, you can delete releases.${slot}`;
}

import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Closers } from '../daemon/closers.js';
import { LabError } from '../daemon/errors.js';
import { command } from '../real/command.js';
import { type Image, imageOf } from '../real/images.js';
import { startNameServer } from '../real/name-server.js';
import { Registry } from '../real/registry.js';
import { createBridge } from '../real/sandbox.js';
import { GATEWAY, PORTS } from '../real/site.js';
import { vmScript } from './initramfs.js';
import { SCHEMATICS, type VmParts } from './parts.js';
import { startTimeServer } from './time-server.js';

/** The port of the kubelet's health check, where its stand-in listens. */
const KUBELET = 10_248;

/** Creates the VM's network, with all that Talos would find on the internet. @throws LabError if it has an uplink. */
export async function openSite(parts: VmParts, folder: string, closers: Closers): Promise<void> {
  const links = await command('ip', ['link', 'show', 'up']);
  if (links !== '')
    throw new LabError(
      'The VM must not reach a real network, so it needs a new network namespace. Run: npm run test:vm',
    );
  await createBridge([GATEWAY]);
  const blobs = mkdtempSync(join(folder, 'registry-'));
  closers.add(() => rmSync(blobs, { recursive: true }));
  const registry = new Registry(blobs, (name, tag, parent) => vmImageOf(parts, name, tag, parent));
  await registry.listen(GATEWAY, PORTS.registry);
  for (const server of [registry, await startNameServer(GATEWAY, PORTS.dns), await startTimeServer(GATEWAY)])
    closers.add(() => server.close());
}

function vmImageOf(
  { platform, real, debian, installers }: VmParts,
  name: string,
  tag: string,
  parent: string,
): Image | undefined {
  if (name === SCHEMATICS.installer && parent === `${platform}-installer`)
    return installers[tag] === undefined ? undefined : { layers: [installers[tag]] };
  if (name !== 'kubelet') return imageOf(real, name, tag);
  const programs = {
    busybox: join(debian, 'usr/bin/busybox'),
    'usr/local/bin/kubelet': vmScript('kubelet'),
    'www/cgi-bin/shell': vmScript('shell'),
  };
  return { layers: [{ programs, texts: { 'www/healthz': 'ok' }, links: { 'bin/sh': '/busybox' } }] };
}

/** Runs a script in the VM, as soon as its kubelet runs. @returns its output. @throws LabError if it fails. */
export async function runInVm(address: string, script: string): Promise<string> {
  const request = { method: 'POST', body: script, signal: AbortSignal.timeout(120_000) };
  const lines = (await (await fetch(`http://${address}:${KUBELET}/cgi-bin/shell`, request)).text()).split('\n');
  if (lines.pop() !== '0') throw new LabError(`${script} failed in the VM: ${lines.join('\n')}`);
  return lines.join('\n').trim();
}

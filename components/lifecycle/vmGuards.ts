import { isDeepStrictEqual } from 'node:util';
import { AWAITS_DISK } from '@prox-ops/operations/vm/diskCopy';
import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import {
  assertImageExists,
  type ImageSource,
  removeStaleImage,
  restoreImage,
} from '@prox-ops/operations/vm/staleImage';
import { spellOutAio } from '@prox-ops/operations/vm/spelledOutAio';
import type * as VmGuard from '@prox-ops/operations/vm/vmGuard';
import type { GuardedVm, ProxmoxAccess } from '@prox-ops/operations/vm/vmGuard';
import { HOOK_PROGRESS } from '@prox-ops/operations/runtime/contract/progress';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { withoutDefaults } from '@prox-ops/operations/vmOptions/vmArguments';
import { speedLimitsIn } from '@prox-ops/operations/vmOptions/vmOptions';
import * as pulumi from '@pulumi/pulumi';
import { awaitOutput } from './settingsGuards';
import { finishSystemDisk } from './systemDisk';
import { CloneQueue } from '@prox-ops/operations/vm/cloneQueue';
import { resourceHook } from './mocks';

/**
 * Checks that the engine runs right before it creates or changes a VM, with `prox-ops` and with plain `pulumi up`. They are
 * resource hooks: the state has only their names.
 */
export interface VmGuards {
  /** For VMs and templates. */
  vm: pulumi.ResourceHookBinding;
  /** For the VM of a node: waits until its template is unlocked, and its storage has no other clone of this update. */
  canClone: pulumi.ResourceHook;
  /** For images. */
  image: pulumi.ResourceHookBinding;
  /** For a template that imports this image. @param name of the template's resource. */
  hasImage: (name: string, image: pulumi.Output<ImageSource>) => pulumi.ResourceHook;
}

type HookArgs = pulumi.ResourceHookArgs;

/** @param token secret: USER@REALM!ID=UUID @param warningFor what a direct preview says about a VM with these inputs. */
export function vmGuards(
  endpoint: string,
  token: pulumi.Output<string>,
  releases: { a?: { talos: string } | undefined; b?: { talos: string } | undefined },
  warningFor: (access: ProxmoxAccess, inputs: HookArgs['newInputs']) => Promise<string | undefined>,
): VmGuards {
  const access = async (): Promise<ProxmoxAccess> => ({ endpoint, token: await awaitOutput(token) });
  // The states of existing clusters have the names of the hooks.
  const canBeCreated = resourceHook(
    'vm-id-is-free',
    async ({ name: resource, newInputs }: HookArgs) => {
      const { assertDisksAreFree, assertHostHasParts, assertIdIsFree, freeCloudInitDrive, previewIdIsOurs } =
        operations();
      const vm = guardedVm(newInputs, resource);
      const { acceptUsedIds, planOnly } = runContext();
      if (!pulumi.runtime.isDryRun()) {
        await assertIdIsFree(await access(), vm);
        await assertDisksAreFree(await access(), vm);
        const removed = await freeCloudInitDrive(await access(), vm, false);
        if (removed !== undefined)
          await pulumi.log.info(`[${vm.node}] deleted the leftover cloud-init drive ${removed}`);
      } else if (acceptUsedIds !== true) {
        const unknown = await previewIdIsOurs(await access(), vm);
        if (unknown !== undefined) return pulumi.log.warn(unknown);
        await freeCloudInitDrive(await access(), vm, true);
        const warning = planOnly ? undefined : await warningFor(await access(), newInputs).catch(() => undefined);
        if (warning !== undefined) await pulumi.log.warn(warning);
      }
      // The plan of a rollout reports the same as blockers.
      if (planOnly !== true) await assertHostHasParts(await access(), vm);
    },
    { onDryRun: true },
  );
  const isComplete = resourceHook('vm-is-whole', async ({ name, oldInputs, newInputs }: HookArgs) => {
    const { assertComplete, assertNoOtherDisks, waitUntilChangeable } = operations();
    const [old, next] = [guardedVm(oldInputs, name), guardedVm(newInputs, name)];
    const proxmox = await access();
    await waitUntilChangeable(proxmox, old.vmId, (message) => void pulumi.log.info(`[${old.node}] ${message}`));
    await finishIfBegun(proxmox, old, oldInputs);
    await assertComplete(proxmox, old);
    if (isDeepStrictEqual(disksIn(oldInputs), disksIn(newInputs))) return;
    await assertNoOtherDisks(proxmox, next);
    await spellOutAio(new ProxmoxWriter(endpoint, proxmox.token, realClock), old, next);
  });
  const growsOnly = resourceHook(
    'disks-grow-only',
    ({ name, oldInputs, newInputs }: HookArgs) => {
      const old = guardedVm(oldInputs, name);
      // A rollout replaces the VM for a smaller system disk.
      assertDisksGrow(runContext().planOnly ? { ...old, disks: old.disks.slice(1) } : old, guardedVm(newInputs, name));
    },
    { onDryRun: true },
  );
  const isFresh = resourceHook('image-is-fresh', async ({ newInputs }: HookArgs) => {
    const url = String(field(newInputs, 'url'));
    const slot = (['a', 'b'] as const).find((one) => url.includes(`/${releases[one]?.talos}/`));
    await assertImageExists(url, slot, { report: (message) => void pulumi.log.info(HOOK_PROGRESS + message) });
    await removeStaleImage(await access(), {
      host: String(field(newInputs, 'nodeName')),
      storage: String(field(newInputs, 'datastoreId')),
      file: String(field(newInputs, 'fileName')),
    });
  });
  let clones: CloneQueue | undefined;
  const canClone = resourceHook('template-can-be-cloned', async ({ name, newInputs }: HookArgs) => {
    const { vmId, node, host, disks } = guardedVm(newInputs, name);
    const { vmId: template, full } = field(newInputs, 'clone') as { vmId: number; full?: boolean };
    const { endpoint, token } = await access();
    clones ??= new CloneQueue(new ProxmoxWriter(endpoint, token, realClock), realClock);
    const report = (message: string): void => void pulumi.log.info(`[${node}] ${message}`);
    // Before it joins the queue, because the next clone does not wait long for this one to begin.
    await operations().waitUntilChangeable({ endpoint, token }, template, report);
    if (full === true) await clones.awaitTurn({ vmId, host, storage: disks[0]?.storage ?? '' });
    await operations().waitUntilChangeable({ endpoint, token }, template, report);
  });
  // The templates of both slots may need the same file, and Proxmox refuses a second download.
  let downloads = Promise.resolve();
  const restore = async (image: ImageSource): Promise<void> => {
    const api = new ProxmoxWriter(endpoint, await awaitOutput(token), realClock);
    const download = downloads.then(() => restoreImage(api, image));
    downloads = download.catch(() => undefined);
    return download;
  };
  return {
    vm: { beforeCreate: [canBeCreated], beforeUpdate: [growsOnly, isComplete] },
    canClone,
    image: { beforeCreate: [isFresh] },
    hasImage: (name, image) => resourceHook(`${name}-has-image`, async () => restore(await awaitOutput(image))),
  };
}

/** After a killed run, the provider would start a VM that still awaits its system disk. */
async function finishIfBegun(access: ProxmoxAccess, vm: GuardedVm, inputs: unknown): Promise<void> {
  const { name, vmId, host, disks } = vm;
  const tags = (field(inputs, 'tags') ?? []) as string[];
  const templateVmId = Number(field(field(inputs, 'clone'), 'vmId'));
  if (disks[0] && tags.includes(AWAITS_DISK))
    await finishSystemDisk(access, { name, vmId, host, templateVmId, disk: disks[0] });
}

/** Loaded only when a hook runs. */
function operations(): typeof VmGuard {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded late, on purpose
  return require('@prox-ops/operations/vm/vmGuard') as typeof VmGuard;
}

interface DiskInput {
  interface: string;
  size: number;
  datastoreId: string;
  pathInDatastore?: string;
}

/** @param resource its name in the program. */
function guardedVm(inputs: unknown, resource: string): GuardedVm {
  const smbios = field(inputs, 'smbios') as { uuid?: string } | undefined;
  const disks = (field(inputs, 'disks') ?? []) as DiskInput[];
  const {
    cores = 1,
    sockets = 1,
    type,
  } = (field(inputs, 'cpu') ?? {}) as { cores?: number; sockets?: number; type?: string };
  const nics = (field(inputs, 'networkDevices') ?? []) as { bridge: string; mtu?: number }[];
  const cloudInitStorage = field(field(inputs, 'initialization'), 'datastoreId');
  const pool = (field(inputs, 'poolId') ?? '') as string;
  return {
    vmId: Number(field(inputs, 'vmId')),
    name: String(field(inputs, 'name')),
    node: resource.endsWith('-vm') ? resource.slice(0, -'-vm'.length) : String(field(inputs, 'name')),
    host: String(field(inputs, 'nodeName')),
    template: field(inputs, 'template') === true,
    disks: disks.map(({ interface: slot, size, datastoreId, pathInDatastore: path }) => ({
      interface: slot,
      size: Number(size),
      storage: datastoreId,
      ...(path !== undefined && { path }),
    })),
    cores: cores * sockets,
    ...(type !== undefined && field(inputs, 'template') !== true && { cpuType: type }),
    bridges: nics.map(({ bridge }) => bridge),
    mtus: nics.flatMap(({ bridge, mtu }) => (mtu === undefined ? [] : [{ bridge, mtu }])),
    pci: mappingsIn(inputs, 'hostpcis'),
    usb: mappingsIn(inputs, 'usbs'),
    directories: mappingsIn(inputs, 'virtiofs'),
    ...(pool !== '' && { pool }),
    ...(smbios?.uuid !== undefined && { uuid: smbios.uuid }),
    ...(typeof cloudInitStorage === 'string' && { cloudInitStorage }),
  };
}

function mappingsIn(inputs: unknown, devices: string): string[] {
  return ((field(inputs, devices) ?? []) as { mapping?: string }[]).flatMap(({ mapping = '' }) =>
    mapping === '' ? [] : [mapping],
  );
}

/** What the program sets for each disk. A speed without limits is the same as none. */
function disksIn(inputs: unknown): object[] {
  return (withoutDefaults(field(inputs, 'disks') ?? []) as object[]).map((disk) => ({
    ...disk,
    speed: speedLimitsIn(disk),
  }));
}

/** The provider would fail only after it has changed other parts of the VM. @throws Error naming the disk. */
function assertDisksGrow({ name, node = name, disks }: GuardedVm, wanted: GuardedVm): void {
  for (const { interface: slot, size } of disks) {
    const next = wanted.disks.find((disk) => disk.interface === slot);
    if (next === undefined || next.size >= size) continue;
    throw new Error(
      `The disk ${slot} of ${node} cannot shrink from ${size} to ${next.size} GiB, so the VM was not changed. ` +
        `To get a smaller disk, replace the node: ${proxOps(`roll --replace ${node}`)}`,
    );
  }
}

function field(inputs: unknown, name: string): unknown {
  return (inputs as Record<string, unknown> | undefined)?.[name];
}

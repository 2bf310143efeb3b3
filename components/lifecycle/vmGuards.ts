import { isDeepStrictEqual } from 'node:util';
import { AWAITS_DISK } from '@prox-ops/operations/vm/diskCopy';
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
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { runContext, isPlanOnly } from '@prox-ops/operations/runtime/contract/runContext';
import { withoutDefaults } from '@prox-ops/operations/vmOptions/vmArguments';
import { speedLimitsIn } from '@prox-ops/operations/vmOptions/vmOptions';
import * as pulumi from '@pulumi/pulumi';
import { CloneQueue } from '@prox-ops/operations/vm/cloneQueue';
import { giveOwnSystemDisk } from '@prox-ops/operations/vm/ownSystemDisk';
import type { VmLegacyArgs } from '@muhlba91/pulumi-proxmoxve';
import { limitAsync } from 'es-toolkit/promise/limitAsync';
import { awaitOutput, hookReport, resourceHook, writerOf } from './hooks';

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
/** The inputs of a VM, as a hook gets them. */
type VmInputs = Partial<pulumi.Unwrap<VmLegacyArgs>>;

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
      const [proxmox, vm] = [await access(), guardedVm(newInputs, resource)];
      switch (occasion()) {
        case 'update':
          return prepareCreation(proxmox, vm);
        case 'plan':
          // It reports missing parts of the host itself, as blockers.
          if (runContext().preview?.acceptUsedIds !== true) await previewId(proxmox, vm);
          return;
        case 'preview':
          return previewCreation(proxmox, vm, () => warningFor(proxmox, newInputs));
      }
    },
    { onDryRun: true },
  );
  const isComplete = resourceHook('vm-is-whole', async ({ name, oldInputs, newInputs }: HookArgs) => {
    const { assertComplete, assertNoOtherDisks, waitUntilChangeable } = operations();
    const [old, next] = [guardedVm(oldInputs, name), guardedVm(newInputs, name)];
    const proxmox = await access();
    await waitUntilChangeable(proxmox, old.vmId, hookReport(old.node));
    await finishIfBegun(proxmox, old, oldInputs);
    await assertComplete(proxmox, old);
    if (isDeepStrictEqual(disksIn(oldInputs), disksIn(newInputs))) return;
    await assertNoOtherDisks(proxmox, next);
    await spellOutAio(writerOf(proxmox), old, next);
  });
  const growsOnly = resourceHook(
    'disks-grow-only',
    ({ name, oldInputs, newInputs }: HookArgs) => {
      const old = guardedVm(oldInputs, name);
      // A rollout replaces the VM for a smaller system disk.
      assertDisksGrow(isPlanOnly() ? { ...old, disks: old.disks.slice(1) } : old, guardedVm(newInputs, name));
    },
    { onDryRun: true },
  );
  const isFresh = resourceHook('image-is-fresh', async ({ newInputs }: HookArgs) => {
    const image = newInputs as Record<'url' | 'nodeName' | 'datastoreId' | 'fileName', string>;
    const { url, nodeName: host, datastoreId: storage, fileName: file } = image;
    const slot = (['a', 'b'] as const).find((one) => url.includes(`/${releases[one]?.talos}/`));
    await assertImageExists(url, slot, { report: hookReport() });
    await removeStaleImage(await access(), { host, storage, file });
  });
  let clones: CloneQueue | undefined;
  const canClone = resourceHook('template-can-be-cloned', async ({ name, newInputs }: HookArgs) => {
    const { vmId, node, host, disks } = guardedVm(newInputs, name);
    const { vmId: template, full } = newInputs?.['clone'] as { vmId: number; full?: boolean };
    const proxmox = await access();
    clones ??= new CloneQueue(writerOf(proxmox), realClock);
    const report = hookReport(node);
    // Before it joins the queue, because the next clone does not wait long for this one to begin.
    await operations().waitUntilChangeable(proxmox, template, report);
    if (full === true) await clones.awaitTurn({ vmId, host, storage: disks[0]?.storage ?? '' });
    await operations().waitUntilChangeable(proxmox, template, report);
  });
  // The templates of both slots may need the same file, and Proxmox refuses a second download.
  const restore = limitAsync(async (image: ImageSource) => restoreImage(writerOf(await access()), image), 1);
  return {
    vm: { beforeCreate: [canBeCreated], beforeUpdate: [growsOnly, isComplete] },
    canClone,
    image: { beforeCreate: [isFresh] },
    hasImage: (name, image) => resourceHook(`${name}-has-image`, async () => restore(await awaitOutput(image))),
  };
}

/** Why the engine runs a hook. `plan` is the preview from which a rollout makes its plan, and `preview` any other one. */
function occasion(): 'update' | 'plan' | 'preview' {
  if (!pulumi.runtime.isDryRun()) return 'update';
  return isPlanOnly() ? 'plan' : 'preview';
}

/** @throws if Proxmox could not create the VM, or would give it the id or the disks of another guest. */
async function prepareCreation(access: ProxmoxAccess, vm: GuardedVm): Promise<void> {
  const { assertDisksAreFree, assertHostHasParts, assertIdIsFree, freeCloudInitDrive } = operations();
  await assertIdIsFree(access, vm);
  await assertDisksAreFree(access, vm);
  const removed = await freeCloudInitDrive(access, vm, false);
  if (removed !== undefined) hookReport(vm.node)(`deleted the leftover cloud-init drive ${removed}`);
  await assertHostHasParts(access, vm);
}

/** The same without a change. */
async function previewCreation(
  access: ProxmoxAccess,
  vm: GuardedVm,
  findWarning: () => Promise<string | undefined>,
): Promise<void> {
  if (runContext().preview?.acceptUsedIds !== true) {
    if ((await previewId(access, vm)) === 'unknown') return;
    const warning = await findWarning().catch(() => undefined);
    if (warning !== undefined) await pulumi.log.warn(warning);
  }
  await operations().assertHostHasParts(access, vm);
}

/** Warns if Proxmox does not show whose the id is. @throws if the VM could not get it. */
async function previewId(access: ProxmoxAccess, vm: GuardedVm): Promise<'usable' | 'unknown'> {
  const { freeCloudInitDrive, previewIdIsOurs } = operations();
  const whyUnknown = await previewIdIsOurs(access, vm);
  if (whyUnknown !== undefined) {
    await pulumi.log.warn(whyUnknown);
    return 'unknown';
  }
  await freeCloudInitDrive(access, vm, true);
  return 'usable';
}

/** After a killed run, the provider would start a VM that still awaits its system disk. */
async function finishIfBegun(access: ProxmoxAccess, vm: GuardedVm, { tags, clone }: VmInputs = {}): Promise<void> {
  const { name, vmId, host, disks } = vm;
  if (disks[0] && tags?.includes(AWAITS_DISK))
    await giveOwnSystemDisk(writerOf(access), { name, vmId, host, templateVmId: Number(clone?.vmId), disk: disks[0] });
}

/** Loaded only when a hook runs. */
function operations(): typeof VmGuard {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded late, on purpose
  return require('@prox-ops/operations/vm/vmGuard') as typeof VmGuard;
}

/** @param resource its name in the program. */
function guardedVm(inputs: VmInputs = {}, resource: string): GuardedVm {
  const { name, smbios, poolId: pool } = inputs;
  const template = inputs.template === true;
  const { cores = 1, sockets = 1, type } = inputs.cpu ?? {};
  const nics = (inputs.networkDevices ?? []) as { bridge: string; mtu?: number }[];
  const cloudInitStorage = inputs.initialization?.datastoreId;
  return {
    vmId: Number(inputs.vmId),
    name: String(name),
    node: resource.endsWith('-vm') ? resource.slice(0, -'-vm'.length) : String(name),
    host: String(inputs.nodeName),
    template,
    disks: (inputs.disks ?? []).map(({ interface: slot, size, datastoreId, pathInDatastore: path }) => ({
      interface: slot,
      size: Number(size),
      storage: datastoreId as string,
      ...(path !== undefined && { path }),
    })),
    cores: cores * sockets,
    ...(type !== undefined && !template && { cpuType: type }),
    bridges: nics.map(({ bridge }) => bridge),
    mtus: nics.flatMap(({ bridge, mtu }) => (mtu === undefined ? [] : [{ bridge, mtu }])),
    pci: mappingsIn(inputs.hostpcis),
    usb: mappingsIn(inputs.usbs),
    directories: mappingsIn(inputs.virtiofs),
    ...(pool && { pool }),
    ...(smbios?.uuid !== undefined && { uuid: smbios.uuid }),
    ...(typeof cloudInitStorage === 'string' && { cloudInitStorage }),
  };
}

function mappingsIn(devices: { mapping?: string | undefined }[] | undefined): string[] {
  return (devices ?? []).flatMap(({ mapping }) => mapping || []);
}

/** What the program sets for each disk. A speed without limits is the same as none. */
function disksIn({ disks }: VmInputs = {}): object[] {
  return (withoutDefaults(disks ?? []) as object[]).map((disk) => ({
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

/** Refuses to create a VM that has no template, already in the preview. The plan of a rollout decides that itself. */
export function diskGuard(node: string, refusal: string): pulumi.ResourceHook {
  const refuse = (): void => {
    // `adopt` previews each VM before it imports it.
    const isAllowed = { update: false, plan: true, preview: runContext().preview?.acceptUsedIds === true }[occasion()];
    if (!isAllowed) throw new Error(refusal);
  };
  return resourceHook(`${node}-has-disk-image`, refuse, { onDryRun: true });
}

import { mkdtempSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Board } from '../daemon/board.js';
import type { Closers } from '../daemon/closers.js';
import { listenAsSite } from '../daemon/compose.js';
import { ControlServer } from '../daemon/control-server.js';
import type { LabDirectory } from '../daemon/directory.js';
import type { LabEnvironment } from '../daemon/environment.js';
import { environmentOf, inLabDirectory, type RealLabOptions, resetDirectory } from '../daemon/lab.js';
import { makeWorld } from '../daemon/world.js';
import { createLabProject } from '../inventory/project.js';
import { labRoot } from '../locations.js';
import { ProxmoxCluster, type ResolveImage } from '../proxmox/index.js';
import { ImageFactory } from '../talos/index.js';
import { LabNetwork } from '../world/network.js';
import type { World } from '../world/world.js';
import { Router } from './dhcp-server.js';
import { RealFleet } from './fleet.js';
import { type Image, imageOf } from './images.js';
import { startNameServer } from './name-server.js';
import type { Parts } from './parts/index.js';
import { Registry } from './registry.js';
import { realRoutes } from './routes.js';
import { controlSocket, MEMORY, openSandbox } from './sandbox.js';
import { GATEWAY, realInventory, PORTS } from './site.js';
import { Traffic } from './traffic.js';
import { BareMetal } from '../world/bare-metal.js';

/** Starts a lab whose VMs are real Talos nodes. This process must have the `NAMESPACES` of sandbox.ts. */
export function startRealLab(options: RealLabOptions): Promise<Pick<Closers, 'close'>> {
  const parts = options.real;
  // The nodes' users must be able to read what the lab lays out for them.
  process.umask(0o022);
  return inLabDirectory(options, async (directory, closers) => {
    const network = new LabNetwork(options.base);
    const inventory = realInventory(network);
    if (options.proxmox) inventory.release = options.proxmox;
    const credentials = await resetDirectory(options, directory, closers);
    createLabProject({ directory: directory.project, repository: dirname(labRoot()), network, withoutStackFile: true });
    const cgroup = await openSandbox(directory, inventory, closers);
    const world = makeWorld({ ...options, directory, inventory, network }, closers);
    const board = new Board();
    world.events.subscribe((event) => board.apply(event));
    const images = new ImageFactory(world);
    const proxmox = new ProxmoxCluster(world, { resolveImage: builtImages(images, parts) });
    const metal = new BareMetal(world, proxmox);
    const fleet = new RealFleet(world, { hypervisors: metal, images, parts, cgroup, consoles: directory.logs });
    await listenAsSite(world, { images, proxmox }, credentials, closers);
    const addedImages = await serveMachines(parts, closers);
    const router = new Router(parts.base, MEMORY);
    await router.start();
    closers.add(() => router.close());
    const traffic = new Traffic(directory, options.tools.kubectl);
    closers.add(() => traffic.close());
    const environment = realEnvironment(options, directory, world);
    const routes = realRoutes({
      environment,
      firstRelease: parts.releases[0]!,
      board,
      proxmox,
      metal,
      images,
      fleet,
      traffic,
      addedImages,
      router,
    });
    const server = new ControlServer(credentials.controlToken, routes);
    closers.add(() => server.close());
    await server.listenOnSocket(controlSocket(process.pid));
    return closers;
  });
}

/** The download of any other release fails, before a VM is touched. */
function builtImages(images: ImageFactory, { talos }: Parts): ResolveImage {
  return (url) => {
    const image = images.resolveImage(url);
    return image && image.version in talos ? image : undefined;
  };
}

/** Starts what the machines would find on the internet. @returns a map for further images of the registry. */
async function serveMachines(parts: Parts, closers: Closers): Promise<Map<string, Image>> {
  const added = new Map<string, Image>();
  const folder = mkdtempSync(join(MEMORY, 'registry-'));
  const registry = new Registry(folder, (name, tag) => added.get(name) ?? imageOf(parts, name, tag));
  await registry.listen(GATEWAY, PORTS.registry);
  closers.add(() => registry.close());
  const nameServer = await startNameServer(GATEWAY, PORTS.dns);
  closers.add(() => nameServer.close());
  return added;
}

function realEnvironment(options: RealLabOptions, directory: LabDirectory, world: World): LabEnvironment {
  const { variables, fromFiles, path } = environmentOf(options, directory, world);
  const standIns = join(labRoot(), 'real', 'bin');
  return {
    variables: {
      ...variables,
      KUBECONFIG: directory.kubeconfig,
      KUBECACHEDIR: directory.kubernetes,
      PROX_OPS_TALOSCTL: join(standIns, 'talosctl'),
      PROX_OPS_LAB_TALOSCTL: options.tools.talosctl,
      PROX_OPS_LAB_DIRECTORY: directory.path,
    },
    fromFiles,
    path: [standIns, ...path, join(labRoot(), '..', 'node_modules', '.bin')],
  };
}

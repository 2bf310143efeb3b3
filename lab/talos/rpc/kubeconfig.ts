import { gzipSync } from 'node:zlib';
import { buffer } from 'node:stream/consumers';
import { pack } from 'tar-stream';
import type { Methods } from '../context.js';
import { unimplemented } from './status.js';

/** Returns the administrator's kubeconfig as a tar.gz archive. */
export const kubeconfigMethods: Methods = {
  unary: {},
  streaming: {
    '/machine.MachineService/Kubeconfig': async (guest, _: object, send) => {
      const role = guest.boot!.configuration?.role;
      if (!role) throw unimplemented('machine type is not set, cannot use kubeconfig API');
      if (role === 'worker') throw unimplemented('kubeconfig is only available on control plane nodes');
      const { fleet, configuration } = guest.boot!;
      await send({ bytes: await archive(await fleet.kubernetes.adminKubeconfig(configuration?.clusterPki)) });
    },
  },
};

async function archive(kubeconfig: string): Promise<Buffer> {
  const tar = pack();
  tar.entry({ name: 'kubeconfig', mode: 0o600 }, kubeconfig);
  tar.finalize();
  // As in Talos, the archive ends with the file's last byte, after a header of one block.
  return gzipSync((await buffer(tar)).subarray(0, 512 + Buffer.byteLength(kubeconfig)));
}

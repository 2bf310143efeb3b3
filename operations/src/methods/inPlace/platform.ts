import type { Step } from '../../step/step.js';

/** The factory's installer for the VMs that prox-ops creates. */
const OF_NOCLOUD = /\/nocloud(?=-installer(-secureboot)?\/[0-9a-f]{64}:)/;

/**
 * The same installer for the platform that the VM runs. An installer sets the platform, and a VM that was installed from the ISO
 * has no cloud-init drive, for which `nocloud` would wait.
 */
export async function forPlatform({ session, node }: Pick<Step, 'session' | 'node'>, image: string): Promise<string> {
  // The stack file names the platform of a machine without a VM.
  if (node.metal || !OF_NOCLOUD.test(image)) return image;
  const [{ platform } = {}] = await session.talos.specs(node.address, 'platformmetadatas');
  const hasInstaller = typeof platform === 'string' && !['', 'container'].includes(platform);
  return hasInstaller ? image.replace(OF_NOCLOUD, `/${platform}`) : image;
}

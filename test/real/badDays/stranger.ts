import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { clientOf } from '../../../lab/cli/context';
import { BRIDGE } from '../../../lab/real/sandbox';
import { PREFIX } from '../../../lab/real/site';
import type { RealLab } from '../harness';

export const STRANGER_MAC = '02:00:00:00:77:99';

/** Whenever the MAC address is set, the kernel announces the address. So this device wins against a node that has it, too. */
const SCRIPT = `set -e
ip link add eth0 type veth peer name stranger netns "$1"
nsenter --target "$1" --net ip link set stranger master ${BRIDGE} up
echo 1 >/proc/sys/net/ipv4/conf/eth0/arp_notify
ip address add "$2/${PREFIX}" dev eth0
ip link set eth0 up
echo plugged
while sleep 0.3; do ip link set eth0 address ${STRANGER_MAC}; done`;

/**
 * Plugs a device with this address into the lab's bridge. It has its own network namespace, which ends with it.
 * @returns what unplugs it.
 */
export async function plugInStranger(lab: RealLab, address: string): Promise<() => Promise<void>> {
  const { pid } = clientOf(lab.target).record;
  const words = ['--pdeathsig=KILL', 'unshare', '--net', 'sh', '-c', SCRIPT, 'stranger', String(pid), address];
  const device = spawn('setpriv', words, { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(device, 'exit');
  await Promise.race([once(device.stdout, 'data'), ended.then(() => Promise.reject(new Error('no device')))]);
  return async () => {
    device.kill();
    await ended;
  };
}

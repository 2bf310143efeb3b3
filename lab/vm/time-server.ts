import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';

const SIZE = 48;
/** Version 4, mode server, and stratum 1. */
const HEADER = [0x24, 1, 6, 0xec];
const OFFSETS = { reference: 16, origin: 24, received: 32, sent: 40 } as const;
const SECONDS_FROM_1900_TO_1970 = 2_208_988_800n;

/** An SNTP server with the host's time. Talos starts neither etcd nor the kubelet before it has the time. */
export async function startTimeServer(address: string): Promise<Socket> {
  const socket = createSocket('udp4', (query, from) => {
    if (query.length < SIZE) return;
    const answer = Buffer.alloc(SIZE);
    answer.set(HEADER);
    query.copy(answer, OFFSETS.origin, OFFSETS.sent, SIZE);
    const now = BigInt.asUintN(64, (SECONDS_FROM_1900_TO_1970 << 32n) + (BigInt(Date.now()) << 32n) / 1000n);
    for (const offset of [OFFSETS.reference, OFFSETS.received, OFFSETS.sent]) answer.writeBigUInt64BE(now, offset);
    socket.send(answer, from.port, from.address, () => undefined);
  });
  await once(socket.bind(123, address), 'listening');
  return socket;
}

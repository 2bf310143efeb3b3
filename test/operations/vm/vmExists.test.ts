import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { vmExists } from '../../../operations/src/vm/halfMadeVm';

type Answers = Record<string, { status?: number; data?: unknown }>;

/** Whether VM 8001 (k8s-work-1) exists, according to a Proxmox with these answers. */
async function exists(answers: Answers): Promise<boolean> {
  const server = createServer((request, response) => {
    const path = (request.url ?? '').replace('/api2/json', '').split('?')[0] ?? '';
    const { status = 200, data } = answers[path] ?? { status: 404 };
    response.writeHead(status).end(JSON.stringify({ data }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  try {
    return await vmExists({ endpoint: `http://127.0.0.1:${port}`, token: 'a@b!c=d', vmId: 8001, name: 'k8s-work-1' });
  } finally {
    server.closeAllConnections();
    server.close();
  }
}

const ROW = { vmid: 8001, type: 'qemu', node: 'thor' };

describe('whether a VM exists', () => {
  it('is true if its host has it', async () => {
    assert.equal(
      await exists({
        '/cluster/resources': { data: [ROW] },
        '/nodes/thor/qemu/8001/config': { data: { name: 'k8s-work-1' } },
      }),
      true,
    );
  });

  it('is false if the cluster does not list it', async () => {
    assert.equal(await exists({ '/cluster/resources': { data: [] } }), false);
  });

  it('causes an error if its host is offline, because the list then has no name', async () => {
    await assert.rejects(
      exists({ '/cluster/resources': { data: [ROW] }, '/nodes/thor/qemu/8001/config': { status: 500 } }),
      /Proxmox GET/,
    );
  });
});

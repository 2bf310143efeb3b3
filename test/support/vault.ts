import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

/** Answers the two calls of Vault's transit engine that Pulumi's secrets provider `hashivault` makes. */
export async function startVault() {
  const token = randomUUID();
  const plaintexts = new Map<string, string>();
  const answer = (path: string, { plaintext = '', ciphertext = '' }: Record<string, string>) => {
    if (path.includes('/decrypt/')) return { plaintext: plaintexts.get(ciphertext) };
    const made = `vault:v1:${randomUUID()}`;
    plaintexts.set(made, plaintext);
    return { ciphertext: made };
  };
  const server = createServer((request, response) => {
    if (request.headers['x-vault-token'] !== token) return void response.writeHead(403).end('{"errors":["denied"]}');
    void json(request).then((body) => {
      response.end(JSON.stringify({ data: answer(request.url ?? '', body as Record<string, string>) }));
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    provider: 'hashivault://lab',
    environment: {
      VAULT_SERVER_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      VAULT_SERVER_TOKEN: token,
    },
    stop: () => void server.close(),
  };
}

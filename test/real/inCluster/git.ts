import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { GATEWAY } from '../../../lab/real/site';
import { createAuthority, issue } from '../../../lab/world/certificates';
import { uploadPack } from '../../support/gitServer';

const PORT = 9443;

/** `git.ts GIT_DIRECTORY CA_FILE`, in the lab's network: serves a repository until its input ends, and prints its URL. */
async function main([directory = '', authorityFile = '']: string[]): Promise<void> {
  const authority = await createAuthority({ commonName: 'lab-git', algorithm: 'ecdsa' });
  writeFileSync(authorityFile, authority.crt);
  const { crt: cert, key } = await issue(authority, { commonName: 'git', ips: [GATEWAY] });
  const server = createServer({ cert, key }, uploadPack(directory));
  await once(server.listen(PORT, GATEWAY), 'listening');
  process.stdin.resume().once('end', () => server.close().closeAllConnections());
  console.log(`https://${GATEWAY}:${PORT}/cluster.git`);
}

void main(process.argv.slice(2));

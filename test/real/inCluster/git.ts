import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { GATEWAY } from '../../../lab/real/site';
import { createAuthority, issue } from '../../../lab/world/certificates';

const PORT = 9443;

/** `git.ts GIT_DIRECTORY CA_FILE`, in the lab's network: serves a repository until its input ends, and prints its URL. */
async function main([directory = '', authorityFile = '']: string[]): Promise<void> {
  const authority = await createAuthority({ commonName: 'lab-git', algorithm: 'ecdsa' });
  writeFileSync(authorityFile, authority.crt);
  const { crt: cert, key } = await issue(authority, { commonName: 'git', ips: [GATEWAY] });
  const server = createServer({ cert, key }, (request, response) => {
    const listsRefs = request.method === 'GET';
    response.setHeader('content-type', `application/x-git-upload-pack-${listsRefs ? 'advertisement' : 'result'}`);
    if (listsRefs) response.write('001e# service=git-upload-pack\n0000');
    const args = ['upload-pack', '--stateless-rpc', ...(listsRefs ? ['--advertise-refs'] : []), directory];
    const git = spawn('git', args, { stdio: ['pipe', 'pipe', 'inherit'] });
    request.pipe(git.stdin);
    git.stdout.pipe(response);
  });
  await once(server.listen(PORT, GATEWAY), 'listening');
  process.stdin.resume().once('end', () => server.close().closeAllConnections());
  console.log(`https://${GATEWAY}:${PORT}/cluster.git`);
}

void main(process.argv.slice(2));

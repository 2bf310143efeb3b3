import { spawn } from 'node:child_process';
import type { RequestListener } from 'node:http';

/** Answers clones and fetches of a repository, in Git's smart HTTP protocol. */
export function uploadPack(directory: string): RequestListener {
  return (request, response) => {
    const listsRefs = request.method === 'GET';
    response.setHeader('content-type', `application/x-git-upload-pack-${listsRefs ? 'advertisement' : 'result'}`);
    if (listsRefs) response.write('001e# service=git-upload-pack\n0000');
    const args = ['upload-pack', '--stateless-rpc', ...(listsRefs ? ['--advertise-refs'] : []), directory];
    const git = spawn('git', args, { stdio: ['pipe', 'pipe', 'inherit'] });
    request.pipe(git.stdin);
    git.stdout.pipe(response);
  };
}

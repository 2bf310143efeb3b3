import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { command } from '../../lab/real/command';
import { layOut } from '../../lab/real/layout';
import { ensurePart, type Part } from '../../lab/real/parts/cache';
import { CONTAINERFILE } from './files';
import type { Podman } from './podman';

const [, NODE = '', DEBIAN = ''] = /^FROM node:(\d+)\S*?-(\w+)-slim/m.exec(CONTAINERFILE) ?? [];

/** Archives of Debian, and of a /usr/local with Node and npm, in the releases of the real base. */
const ARCHIVES: Part = {
  name: 'image-bases',
  inputs: [NODE, DEBIAN],
  async make(output: string, scratch: string): Promise<void> {
    const [debian, local] = [join(scratch, 'debian'), join(scratch, 'local')];
    await command('debootstrap', ['--variant=minbase', DEBIAN, debian]);
    await command('tar', ['-cf', join(output, 'debian.tar'), '--exclude=*.deb', '-C', debian, '.']);
    const env = { ...process.env, HOME: scratch, MAMBA_ROOT_PREFIX: join(scratch, 'mamba') };
    const source = ['--override-channels', '--channel', 'conda-forge', `nodejs=${NODE}`];
    await command('micromamba', ['create', '-qy', '--prefix', join(local, 'node'), ...source], { env });
    for (const name of ['node', 'npm', 'npx']) layOut(local, { links: { [`bin/${name}`]: `../node/bin/${name}` } });
    await command('tar', ['-cf', join(output, 'node.tar'), '--exclude=./node/include', '-C', local, '.']);
  },
};

/** Like the real bases, that of Node has no curl and no Git, and that of the runner has Git, a user and no Node. */
const BASES = `
FROM localhost/debian AS common
ARG REGISTRY
COPY trust.crt /etc/
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin npm_config_registry=$REGISTRY
ENV SSL_CERT_FILE=/etc/trust.crt CURL_CA_BUNDLE=/etc/trust.crt NODE_EXTRA_CA_CERTS=/etc/trust.crt
# The Node of conda-forge would look for this file in the folder where it was installed.
ENV OPENSSL_CONF=/dev/null

FROM common AS driver
COPY --from=localhost/node / /usr/local/

FROM common AS runner
RUN apt-get update && apt-get install --yes --no-install-recommends git && useradd --uid 1001 --create-home runner
WORKDIR /home/runner
USER runner
`;

/**
 * Builds stand-ins for the bases of the Containerfile. They use the npm registry of this machine.
 * @param authority a certificate that they trust, besides those of this machine.
 * @returns the flags with which a build uses them.
 */
export async function standInBases(podman: Podman, folder: string, authority: string): Promise<string[]> {
  const archives = await ensurePart(ARCHIVES, console.log);
  for (const name of ['debian', 'node'])
    await podman.succeeds(['import', join(archives, `${name}.tar`), `localhost/${name}`]);
  const trust = `${readFileSync('/etc/ssl/certs/ca-certificates.crt', 'utf8')}\n${authority}`;
  layOut(folder, { texts: { Containerfile: BASES, 'trust.crt': trust } });
  const registry = (await command('npm', ['config', 'get', 'registry'])).trim();
  const flags: string[] = [];
  for (const target of ['driver', 'runner']) {
    const real = new RegExp(`^FROM (\\S+) AS ${target}$`, 'm').exec(CONTAINERFILE)?.[1] ?? assert.fail(target);
    await podman.build(`localhost/${target}-base`, folder, `--target=${target}`, `--build-arg=REGISTRY=${registry}`);
    flags.push(`--build-context=${real}=container-image://localhost/${target}-base`);
  }
  return flags;
}

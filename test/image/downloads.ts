import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { basename } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { createAuthority, issue } from '../../lab/world/certificates';
import { catalog } from '../../tools/catalog';
import { ensureTools, KUBERNETES_PROVIDER, type Plugin, pluginOf, programOf, PROVIDERS } from '../../tools/index';
import { CONTAINERFILE } from './files';

export interface Downloads {
  /** The certificate that a client must trust. */
  authority: string;
  close(): void;
}

/** Contents by the last part of their URL. */
type Files = Record<string, Buffer | string>;

/** Where a container must mount this checkout, for the lab's language host and plugins. */
export const LAB_CHECKOUT = '/mnt';
export const PLUGINS = [...PROVIDERS, KUBERNETES_PROVIDER].map((sdk) => pluginOf(sdk));
export const HOSTS = ['github.com', 'api.github.com', 'get.pulumi.com'];
const ARCH = process.arch === 'x64' ? 'amd64' : process.arch;

/** Its arguments are: --no-edit-path --install-root FOLDER --version VERSION. */
const INSTALL_PULUMI = 'mkdir -p "$3/bin" && curl -fsS "https://get.pulumi.com/pulumi-v$5.tar" | tar -x -C "$3/bin"';

/** Serves stand-ins for what the Containerfile downloads. Pulumi and talosctl are the lab's real programs. */
export async function serveDownloads(address: string): Promise<Downloads> {
  const files: Files = { ...(await tools()), ...sops() };
  for (const one of PLUGINS) Object.assign(files, await plugin(one));
  const authority = await createAuthority({ commonName: 'downloads', algorithm: 'ecdsa' });
  const { crt: cert, key } = await issue(authority, { commonName: 'releases', dns: HOSTS });
  const server = createServer({ cert, key }, ({ url = '' }, response) => {
    const file = files[basename(url)];
    response.statusCode = file === undefined ? 404 : 200;
    response.end(file);
  });
  await once(server.listen(443, address), 'listening');
  return {
    authority: authority.crt,
    close: () => server.close().closeAllConnections(),
  };
}

async function tools(): Promise<Files> {
  const { pulumi, talosctl } = await ensureTools(['pulumi', 'talosctl']);
  const { url, checksumUrl } = catalog().talosctl.download!;
  return {
    ...withChecksum(basename(url), readFileSync(talosctl), basename(checksumUrl)),
    'install.sh': INSTALL_PULUMI,
    [`pulumi-${catalog().pulumi.version}.tar`]: await archive({
      pulumi: readFileSync(pulumi),
      'pulumi-language-nodejs': launcher(`${LAB_CHECKOUT}/lab/launchers/pulumi-language-nodejs`),
      'pulumi-resource-pulumi-nodejs': launcher('@pulumi/pulumi/cmd/dynamic-provider'),
      'pulumi-analyzer-policy': launcher('@pulumi/pulumi/cmd/run-policy-pack'),
    }),
  };
}

function sops(): Files {
  const name = `sops-${/SOPS_VERSION=(\S+)/.exec(CONTAINERFILE)?.[1]}`;
  return withChecksum(`${name}.linux.${ARCH}`, '#!/bin/sh\necho sops\n', `${name}.checksums.txt`);
}

/** Its release in GitHub's API, and its archive. */
async function plugin(one: Plugin): Promise<Files> {
  const program = programOf(one);
  const name = `${program}-v${one.version}-linux-${ARCH}.tar.gz`;
  return {
    [`v${one.version}`]: JSON.stringify({ assets: [{ name, url: `https://api.github.com/${name}` }] }),
    [name]: gzipSync(await archive({ [program]: launcher(`${LAB_CHECKOUT}/lab/plugins/bin/${program}`) })),
  };
}

/** Like Pulumi's own launchers, it looks for a package from the working directory, so the image must have it. */
function launcher(module: string): string {
  return `#!/usr/bin/env node\nrequire(require.resolve('${module}', { paths: [process.cwd()] }));\n`;
}

function withChecksum(name: string, content: Buffer | string, checksums: string): Files {
  return { [name]: content, [checksums]: `${createHash('sha256').update(content).digest('hex')}  ${name}\n` };
}

function archive(programs: Files): Promise<Buffer> {
  const stream = pack();
  for (const [name, content] of Object.entries(programs)) stream.entry({ name, mode: 0o755 }, content);
  stream.finalize();
  return buffer(stream);
}

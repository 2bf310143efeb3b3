import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { scaffold } from '../../../driver/features/init/scaffold';
import { clientOf } from '../../../lab/cli/context';
import { command } from '../../../lab/real/command';
import type { Image, Layer } from '../../../lab/real/images';
import { ensurePart } from '../../../lab/real/parts/cache';
import { debianFiles } from '../../../lab/real/parts/packages';
import type { StandIns } from '../../../lab/real/routes';
import { GATEWAY, PORTS } from '../../../lab/real/site';
import { ensureTools } from '../../../tools/index';
import { pinnedNode } from '../../support/nodePrograms';
import { REPOSITORY } from '../../support/stack-files';
import type { RealLab } from '../harness';

export const RUNNER_IMAGE = 'lab.test/runner:1';
/** The files of the user's Git repository. */
export const CHECKOUT = '/repository';
export const PROXMOX_CA = '/etc/proxmox.crt';

const IDLE = '#!/bin/sh\ntrap exit TERM\nsleep 7200 & wait\n';
const UNUSED = ['.git', 'Pulumi.*.yaml', 'test', 'node_modules/@pulumi/aws', 'node_modules/@typescript'];
/** Other suites write here at the same time, and tar fails if a folder changes while it reads it. */
const CHANGING = ['.prox-ops', 'node_modules/.cache'];
/** With the lab's language host and provider plugins. */
const PATH = '/usr/local/bin:/usr/bin:/opt/prox-ops/lab/launchers:/opt/prox-ops/lab/plugins/bin';

/** The stage of the Containerfile, from its FROM line on. */
function stage(name: string): string {
  const stages = readFileSync(join(REPOSITORY, 'Containerfile'), 'utf8').split(/^FROM /m);
  return stages.find((text) => text.split('\n')[0]?.endsWith(` AS ${name}`)) ?? assert.fail(name);
}

function environmentOf(name: string): string[] {
  return [...stage(name).matchAll(/^ENV (.*)/gm)].flatMap(([, line = '']) => line.replace('$PATH', PATH).split(' '));
}

/** The user that the Containerfile adds. */
function accountOf(name: string): string {
  const [, uid, user] = /useradd --uid (\d+) .* (\S+)$/m.exec(stage(name)) ?? [];
  return uid === undefined ? '' : `${user}:x:${uid}:${uid}::/work:/bin/sh\n`;
}

function idleProgram({ target }: RealLab): string {
  const file = join(target.directory.path, 'idle');
  writeFileSync(file, IDLE);
  return file;
}

function debian(): Promise<string> {
  return ensurePart(debianFiles('shell', ['bash', 'dash', 'coreutils', 'findutils', 'libstdc++6']), console.log);
}

export async function addImage(lab: RealLab, name: string, image: Image): Promise<void> {
  await clientOf(lab.target).ask('POST', '/images', { name, image });
}

/** ARC's controller needs GitHub. This one only runs. */
export async function addIdleController(lab: RealLab): Promise<void> {
  const layers = [await debian(), { programs: { manager: idleProgram(lab) } }];
  await addImage(lab, 'gha-runner-scale-set-controller', { layers });
}

/** What `init` makes of the packed package, with the lab's stack file as it is now. Pods reach no registry: it has npm's cache. */
export async function userProject({ target: { directory } }: RealLab): Promise<string> {
  const cwd = join(directory.path, 'repository');
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'package.json'), '{}');
  const packed = await command('npm', ['pack', '--silent', REPOSITORY], { cwd });
  // Without its address, npm does not find a package in the cache.
  const cached = ['--cache=.npm', '--omit-lockfile-registry-resolved=false'];
  await command(
    'npm',
    ['install', '--no-audit', '--ignore-scripts', ...cached, `./${packed.trim().split('\n').at(-1)}`],
    { cwd },
  );
  rmSync(join(cwd, 'node_modules'), { recursive: true });
  writeFileSync(join(cwd, '.npmrc'), 'cache=.npm\noffline=true\nignore-scripts=true\n');
  scaffold(cwd);
  copyFileSync(join(directory.project, 'Pulumi.lab.yaml'), join(cwd, 'Pulumi.lab.yaml'));
  return cwd;
}

/**
 * conda-forge's Node with its libraries, and this machine's npm. This machine's Node may need libraries that the image lacks.
 * @param prefix where the image has them.
 */
async function nodeAt(prefix: string): Promise<Layer[]> {
  const npm = realpathSync((await command('sh', ['-c', 'command -v npm'])).trim());
  const links = { [`${prefix}/bin/npm`]: '../lib/node_modules/npm/bin/npm-cli.js' };
  const node = pinnedNode();
  return [
    { from: join(node, '../../lib'), to: `${prefix}/lib`, without: ['node_modules'] },
    { programs: { [`${prefix}/bin/node`]: node }, links },
    { from: dirname(dirname(npm)), to: `${prefix}/lib/node_modules/npm` },
  ];
}

/** What ./talosctl prints for each address. The next VM of a node has the same UUID. */
async function uuidFiles(lab: RealLab): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const { address } of await lab.machines()) {
    const request = { address, kind: 'systeminformation' };
    const { resources } = await clientOf(lab.target).ask<StandIns>('POST', '/machine/get', request);
    files[`opt/lab/systeminformation/${address}`] = `${JSON.stringify(resources[0], undefined, 4)}\n`;
  }
  return files;
}

/** Only test/image builds the images. Here, the files of this machine take the same places. */
async function sharedLayers(lab: RealLab): Promise<Layer[]> {
  const { pulumi, talosctl } = await ensureTools(['pulumi', 'talosctl']);
  const programs = {
    'opt/pulumi/bin/pulumi': pulumi,
    'opt/bin/talosctl': join(__dirname, 'talosctl'),
    'opt/lab/talosctl': talosctl,
  };
  const texts = { [PROXMOX_CA]: readFileSync(lab.target.directory.authority, 'utf8'), ...(await uuidFiles(lab)) };
  return [
    await debian(),
    { programs, texts, folders: ['opt/pulumi-home/plugins'] },
    { from: REPOSITORY, to: 'opt/prox-ops', without: [...UNUSED, ...CHANGING] },
  ];
}

/** Adds `RUNNER_IMAGE`. @param project the folder that its jobs find at `CHECKOUT`. */
export async function addRunnerImage(lab: RealLab, project: string): Promise<void> {
  const runner = {
    programs: { 'home/runner/run.sh': idleProgram(lab) },
    texts: { 'etc/passwd': 'runner:x:1001:1001::/home/runner:/bin/sh\n' },
  };
  const checkout = { from: project, to: CHECKOUT.slice(1) };
  await addImage(lab, 'runner', {
    layers: [...(await sharedLayers(lab)), checkout, ...(await nodeAt('opt/node')), runner],
    env: environmentOf('runner'),
  });
}

/** @returns the name of the image with its digest, as the stack file requires it. */
export async function addDriverImage(lab: RealLab): Promise<string> {
  const driver = { texts: { 'etc/passwd': accountOf('driver') } };
  await addImage(lab, 'driver', {
    layers: [...(await sharedLayers(lab)), ...(await nodeAt('usr/local')), driver],
    env: environmentOf('driver'),
  });
  const manifest = `http://${GATEWAY}:${PORTS.registry}/v2/driver/manifests/1`;
  const script = `fetch('${manifest}').then(async (got) => console.log(got.headers.get('docker-content-digest') ?? await got.text()))`;
  const digest = (await lab.succeeds('run', process.execPath, '-e', script)).trim();
  assert.match(digest, /^sha256:/);
  return `lab.test/driver:1@${digest}`;
}

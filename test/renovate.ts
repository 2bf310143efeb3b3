/**
 * `npm run lint:renovate` checks the preset of `ci init` and renovate.json5 with Renovate itself.
 *
 * Renovate has hundreds of packages and supports only one major release of Node, so it is not a dependency. Both are
 * installed into the tool cache, which needs the network once.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { installedRenovate } from './renovate/install';
import { NODE_OF_RENOVATE, pinnedNode } from './support/nodePrograms';

const home = installedRenovate();
const args = ['--require', 'tsx/cjs', join(__dirname, 'renovate/main.ts'), home];
const { status, error } = spawnSync(pinnedNode(NODE_OF_RENOVATE), args, { stdio: 'inherit', timeout: 900_000 });
if (error) throw error;
process.exitCode = status ?? 1;

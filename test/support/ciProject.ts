import { mkdirSync, mkdtempSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Project } from '../../driver/engine/project/project';
import { withValue } from '../../driver/stack/yamlEdit';
import { git } from './actionsRunner';
import { REPOSITORY } from './stack-files';

export const AWS = 's3://states?region=eu-central-1';
export const MINIO = 's3://states?endpoint=https://nas.example.net:9000&s3ForcePathStyle=true&region=home';

/** A Git repository in a temporary folder, with the files of a project that `ci init` reads. Its stack is `home`. */
export function ciProject(backend: string, folder = '.'): Project & { root: string } {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'prox-ops-ci-')));
  const directory = join(root, folder);
  const stackFile = join(directory, 'Pulumi.home.yaml');
  mkdirSync(directory, { recursive: true });
  git(root, 'init', '--quiet', '--initial-branch', 'main');
  git(root, 'remote', 'add', 'origin', 'git@github.example:example/cluster.git');
  writeFileSync(join(directory, 'Pulumi.yaml'), `name: prox-ops\nbackend:\n  url: "${backend}"\n`);
  for (const name of ['package.json', 'package-lock.json']) writeFileSync(join(directory, name), '{}\n');
  // Cilium would need further files.
  const lab = readFileSync(join(REPOSITORY, 'Pulumi.lab.yaml'), 'utf8')
    .replace('cni: cilium', 'cni: flannel')
    .replace(/a: \{ talos: [^,]+/, 'a: { talos: v1.13.9');
  writeFileSync(stackFile, withValue(lab, ['config', 'prox-ops:cilium'], undefined));
  return { root, directory, stackName: 'home', stackFile };
}

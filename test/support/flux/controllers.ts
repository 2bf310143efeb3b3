import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type KubernetesObject, type KubernetesObjectApi, loadAllYaml, PatchStrategy } from '@kubernetes/client-node';
import { freePorts } from '../../../lab/kubernetes/ports';
import { command } from '../../../lab/real/command';
import { ensurePart } from '../../../lab/real/parts/cache';
import { goPrograms } from '../../../lab/real/parts/go-programs';

const MODULES = {
  source: 'github.com/fluxcd/source-controller',
  kustomize: 'github.com/fluxcd/kustomize-controller',
};

export async function buildFlux(): Promise<string> {
  return ensurePart(await goPrograms('flux', __dirname, MODULES), console.log);
}

export function applyTo(objects: KubernetesObjectApi, object: KubernetesObject): Promise<unknown> {
  return objects.patch(object, undefined, undefined, 'test', true, PatchStrategy.ServerSideApply);
}

/** Installs Flux's own definitions, and runs its controllers as processes of this machine. @returns what ends them. */
export async function startFlux(objects: KubernetesObjectApi, kubeconfig: string, folder: string) {
  for (const module of Object.values(MODULES)) {
    const { Dir } = JSON.parse(await command('go', ['mod', 'download', '-json', module], { cwd: __dirname }));
    const definitions = join(Dir, 'config/crd/bases');
    for (const file of readdirSync(definitions))
      for (const object of loadAllYaml(readFileSync(join(definitions, file), 'utf8')).filter(Boolean))
        await applyTo(objects, object);
  }
  const [programs, [port]] = [await buildFlux(), await freePorts('127.0.0.1', 1)];
  const [KUBECONFIG, storage] = [join(folder, 'kubeconfig'), join(folder, 'artifacts')];
  mkdirSync(storage, { recursive: true });
  writeFileSync(KUBECONFIG, kubeconfig, { mode: 0o600 });
  const start = (name: string, ...flags: string[]): ChildProcess => {
    const log = openSync(join(folder, `${name}.log`), 'a');
    const env = { KUBECONFIG, HOME: folder, TMPDIR: folder, RUNTIME_NAMESPACE: 'flux-system' };
    const args = ['--metrics-addr=0', '--health-addr=0', ...flags];
    return spawn(join(programs, name), args, { env, stdio: ['ignore', log, log] });
  };
  const address = `127.0.0.1:${port}`;
  const controllers = [
    start('source', `--storage-path=${storage}`, `--storage-addr=${address}`, `--storage-adv-addr=${address}`),
    start('kustomize', '--requeue-dependency=2s', '--concurrent=8'),
  ];
  return async (): Promise<void> => {
    await Promise.all(controllers.map((child) => (child.kill('SIGKILL') ? once(child, 'exit') : Promise.resolve([]))));
  };
}

import { copyFileSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { command } from '../../../lab/real/command';
import { ensurePart, type Part } from '../../../lab/real/parts/cache';
import { goPrograms } from '../../../lab/real/parts/go-programs';
import type { RealLab } from '../harness';
import { addImage } from './images';

export const ARGO = 'argo';

const MODULE = 'github.com/argoproj/argo-workflows/v4';
const CONTROLLER = 'workflow-controller';
const PACKAGES = { [CONTROLLER]: `${MODULE}/cmd/${CONTROLLER}`, argoexec: `${MODULE}/cmd/argoexec` };
const MANIFESTS = ['base/crds/minimal', `base/${CONTROLLER}`, `namespace-install/${CONTROLLER}-rbac`];

interface WorkflowStatus {
  phase?: string;
  message?: string;
  synchronization?: { mutex?: { holding?: { mutex: string }[] } };
  nodes?: Record<string, WorkflowNode>;
}

interface WorkflowNode {
  type: string;
  displayName: string;
  startedAt: string;
  hostNodeName?: string;
  outputs?: { exitCode?: string; parameters?: { name: string; value: string }[] };
}

async function sources(): Promise<string> {
  const module = await command('go', ['mod', 'download', '-json', MODULE], { cwd: __dirname });
  return (JSON.parse(module) as { Dir: string }).Dir;
}

/** A Go module has no symbolic links, and the executor needs one of Argo's repository. So a copy gets it back. */
async function programsOfArgo(): Promise<Part> {
  return {
    ...(await goPrograms('argo', __dirname, PACKAGES)),
    async make(output: string, scratch: string): Promise<void> {
      await command('cp', ['-R', '--no-preserve=mode', await sources(), join(scratch, 'argo')]);
      symlinkSync('signal_darwin.go', join(scratch, 'argo/workflow/executor/osspecific/signal_linux.go'));
      for (const file of ['go.mod', 'go.sum']) copyFileSync(join(__dirname, file), join(scratch, file));
      await command('go', ['mod', 'edit', `-replace=${MODULE}=./argo`], { cwd: scratch });
      await (await goPrograms('argo', scratch, PACKAGES)).make(output, scratch);
    },
  };
}

/** Adds the images of Argo Workflows. @param gitAuthority the file with the CA of the Git server. */
export async function addArgoImages(lab: RealLab, gitAuthority: string): Promise<void> {
  const built = await ensurePart(await programsOfArgo(), console.log);
  const texts = { 'etc/ssl/certs/ca-certificates.crt': readFileSync(gitAuthority, 'utf8') };
  for (const name of Object.keys(PACKAGES)) {
    const programs = { [`usr/bin/${name}`]: join(built, name) };
    await addImage(lab, name, { layers: [{ programs, texts }], user: '8737' });
  }
}

/** Installs Argo's own manifests in a restricted namespace. The controller runs on a worker, so a rollout evicts it. */
export async function installArgo(lab: RealLab): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await lab.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: ARGO, labels } });
  const manifests = join(await sources(), 'manifests');
  for (const folder of MANIFESTS)
    await lab.kubectl('apply', '--server-side', '-n', ARGO, '-k', join(manifests, folder));

  const securityContext = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
  const data = { executor: JSON.stringify({ image: 'lab.test/argoexec:1', securityContext }) };
  const metadata = { name: `${CONTROLLER}-configmap`, namespace: ARGO };
  await lab.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data });

  const env = [{ name: 'LEADER_ELECTION_DISABLE', value: 'true' }];
  const spec = {
    securityContext: { seccompProfile: { type: 'RuntimeDefault' } },
    containers: [{ name: CONTROLLER, image: `lab.test/${CONTROLLER}:1`, args: ['--namespaced'], env }],
  };
  const deployment = ['-n', ARGO, `deployment/${CONTROLLER}`];
  await lab.kubectl('patch', ...deployment, '-p', JSON.stringify({ spec: { template: { spec } } }));
  await lab.kubectl('rollout', 'status', '--timeout=5m', ...deployment);
}

/** Creates the Workflow that Argo Events would create for the sensor. */
export async function submit(lab: RealLab, name: string): Promise<void> {
  type Sensor = { spec: { triggers: [{ template: { k8s: { source: { resource: object } } } }] } };
  const [{ template }] = (await lab.get<Sensor>('sensor/prox-ops-rollout', '-n', ARGO)).spec.triggers;
  await lab.apply({ ...template.k8s.source.resource, metadata: { name, namespace: ARGO } });
}

export async function statusOf(lab: RealLab, name: string): Promise<WorkflowStatus> {
  return (await lab.get<{ status?: WorkflowStatus }>(`workflow/${name}`, '-n', ARGO)).status ?? {};
}

/** The step, the node and the exit code of each pod, in the order of their starts. */
export function podsOf({ nodes = {} }: WorkflowStatus) {
  return Object.values(nodes)
    .filter(({ type }) => type === 'Pod')
    .sort((a, b) => a.startedAt.localeCompare(b.startedAt))
    .map(({ displayName, hostNodeName, outputs }) => ({
      step: displayName,
      node: hostNodeName,
      code: outputs?.exitCode,
    }));
}

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { parseApiPath } from '@prox-ops/operations/clients/apiPath';
import { kubeconfigOf } from '../../operations/clients/localServer';
import { clusterObjects, type ClusterSize } from './apiObjects';
import { folderStage, type Stage } from './stage';

const BUILT_IN = /^(|apps|batch|policy|\w+\.k8s\.io)$/;
/** It connects to nothing. */
const TALOSCTL = '#!/bin/sh\necho "rpc error: code = PermissionDenied desc = not authorized" >&2\nexit 1\n';

/** A stand-in for the Kubernetes API, which serves lists and accepts each dry run, and the credentials for it. */
export async function apiStage(size: ClusterSize): Promise<Stage> {
  const lists = new Map([...clusterObjects(size)].map(([kind, items]) => [kind, JSON.stringify({ items })]));
  const server = createServer(({ method, url = '' }, response) => {
    const { pathname, search } = new URL(url, 'http://localhost');
    const { group = 'none', resource, namespace, name } = parseApiPath(pathname) ?? {};
    const list = lists.get(`${group}/${resource}`);
    if (pathname === '/version') response.end('{"gitVersion":"v1.36.3"}');
    else if (method === 'POST') response.writeHead(201).end('{}');
    else if (name !== undefined || (list === undefined && !BUILT_IN.test(group))) response.writeHead(404).end('{}');
    else response.end((namespace === undefined && search === '' && list) || '{"items":[]}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const files = {
    kubeconfig: kubeconfigOf(`http://127.0.0.1:${(server.address() as AddressInfo).port}`),
    talosconfig: JSON.stringify({ context: 'bench', contexts: { bench: { endpoints: ['127.0.0.1'] } } }),
    'bin/talosctl': TALOSCTL,
  };
  const folder = folderStage(files, (path) => ({
    KUBECONFIG: join(path, 'kubeconfig'),
    TALOSCONFIG: join(path, 'talosconfig'),
    PROX_OPS_TALOSCTL: join(path, 'bin/talosctl'),
  }));
  const close = async (): Promise<void> => {
    server.close().closeAllConnections();
    await folder.close();
  };
  return { ...folder, close };
}

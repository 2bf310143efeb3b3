import { request as httpRequest, type RequestOptions } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { urlToHttpOptions } from 'node:url';
import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { exchange, type HttpAnswer } from '@prox-ops/operations/clients/http';
import type { EndpointSlice } from '@prox-ops/operations/clients/kubernetesObjects';

/** Sends one request to Alertmanager. */
export type AlertmanagerTransport = (options: RequestOptions & { path: string }, body?: string) => Promise<HttpAnswer>;

/** Milliseconds. */
const TIMEOUT = 5_000;

export function urlTransport(address: string): AlertmanagerTransport {
  const url = new URL(address);
  const request = url.protocol === 'https:' ? httpsRequest : httpRequest;
  const prefix = url.pathname.replace(/\/$/, '');
  return (options, body) =>
    exchange(
      request,
      { ...urlToHttpOptions(url), ...options, path: prefix + options.path, agent: false },
      body,
      TIMEOUT,
    );
}

export interface ServiceAccess {
  /** NAMESPACE/NAME */
  service: string;
  port: number;
  pathPrefix?: string | undefined;
  /** The driver runs in a pod of this cluster. It reaches other pods directly, and its role has no port-forward to them. */
  isInCluster: boolean;
}

/** Asks the first Ready pod that answers; they share their silences. A drain may move them, so they are looked up each time. */
export function serviceTransport(connect: () => Promise<Kubernetes>, access: ServiceAccess): AlertmanagerTransport {
  const { service, port, pathPrefix = '', isInCluster } = access;
  const [namespace = '', name = ''] = service.split('/');
  return async (options, body) => {
    const kubernetes = await connect();
    const slices = await kubernetes.list<EndpointSlice>(
      `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`,
      { labelSelector: `kubernetes.io/service-name=${name}` },
    );
    const endpoints = (slices ?? []).flatMap((slice) => slice.endpoints ?? []);
    let failure: unknown = new Error(`the Service ${service} has no Ready pod`);
    const sent = { ...options, path: pathPrefix.replace(/\/$/, '') + options.path, port };
    for (const { addresses, targetRef } of endpoints.filter(({ conditions }) => conditions?.ready !== false)) {
      try {
        if (isInCluster)
          return await exchange(httpRequest, { ...sent, host: addresses[0], agent: false }, body, TIMEOUT);
        const stream = await kubernetes.openPort(namespace, targetRef?.name ?? '', port, TIMEOUT);
        const forwarded = { ...sent, host: name, createConnection: () => stream };
        return await exchange(httpRequest, forwarded, body, TIMEOUT).finally(() => stream.destroy());
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  };
}

import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { connect } from 'node:net';
import { namespacedName, type KubeObject } from '../clients/kubernetesObjects.js';
import { messageOf } from '../runtime/errors.js';
import { skipped, verdict, type Check, symptom } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import type { Ingress } from '../clients/services.js';
import { ended } from '../runtime/words.js';

interface Gateway extends KubeObject {
  spec?: { listeners?: { name: string; port: number; protocol?: string }[] };
  status?: { addresses?: { value: string }[] };
}

/** Timeout for one answer, in milliseconds. */
const TIMEOUT = 10_000;

export const ingressCheck: Check = {
  id: 'ingress',
  describe: 'every Ingress answers at its address, and every Gateway accepts connections',
  how: 'Kubernetes: Ingresses and Gateways; an HTTP request from this machine to each host, a connection to each listener',
  run: async ({ session }) => {
    const [ingresses = [], gateways = []] = await Promise.all([
      session.kubernetes.list<Ingress>('/apis/networking.k8s.io/v1/ingresses'),
      session.kubernetes.list<Gateway>('/apis/gateway.networking.k8s.io/v1/gateways'),
    ]);
    const count = ingresses.length + gateways.length;
    if (count === 0) return skipped('no Ingress and no Gateway');
    const problems = await Promise.all([...ingresses.map(ingressProblems), ...gateways.map(gatewayProblems)]);
    return verdict(problems.flat(), 'an answer from each', `${count} reachable`);
  },
};

async function ingressProblems(ingress: Ingress): Promise<Finding[]> {
  const name = `Ingress ${namespacedName(ingress)}`;
  const [where] = ingress.status?.loadBalancer?.ingress ?? [];
  const address = where?.ip ?? where?.hostname;
  if (address === undefined) return [symptom(`${name}: no address`, `The ${name} has no address.`)];
  const secured = new Set((ingress.spec?.tls ?? []).flatMap(({ hosts = [] }) => hosts));
  const problems = (ingress.spec?.rules ?? []).map(async ({ host = address, http }) => {
    const tls = secured.has(host);
    const port = where?.ports?.[0]?.port ?? (tls ? 443 : 80);
    const path = http?.paths?.[0]?.path ?? '/';
    const trouble = await answers({ tls, address, port, host, path });
    const failure = `${host}${path} at ${address}:${port}: ${trouble}`;
    return trouble === undefined
      ? []
      : [symptom(`${name}: ${failure}`, `The ${name} does not serve ${ended(failure)}`)];
  });
  return (await Promise.all(problems)).flat();
}

interface Target {
  tls: boolean;
  address: string;
  port: number;
  host: string;
  path: string;
}

/** Any answer of a workload is accepted. Only 502 to 504 mean that no workload answers. */
async function answers({ tls, address, port, host, path }: Target): Promise<string | undefined> {
  // The certificate is not checked, because it may be from a private CA.
  const options = { host: address, port, path, headers: { host }, timeout: TIMEOUT };
  return new Promise((resolve) => {
    const request = tls
      ? httpsRequest({ ...options, servername: host, rejectUnauthorized: false })
      : httpRequest(options);
    request.on('response', (response) => {
      // A stream of events or of a camera has no end.
      response.destroy();
      const { statusCode = 0 } = response;
      resolve(statusCode >= 502 && statusCode <= 504 ? `answers ${statusCode}` : undefined);
    });
    request.on('timeout', () => request.destroy(new Error(`no answer within ${TIMEOUT / 1000} s`)));
    request.on('error', (error) => resolve(messageOf(error)));
    request.end();
  });
}

async function gatewayProblems(gateway: Gateway): Promise<Finding[]> {
  const name = `Gateway ${namespacedName(gateway)}`;
  const address = gateway.status?.addresses?.[0]?.value;
  if (address === undefined) return [symptom(`${name}: no address`, `The ${name} has no address.`)];
  const listeners = (gateway.spec?.listeners ?? []).filter(({ protocol }) => protocol !== 'UDP');
  const problems = listeners.map(async (listener) => {
    const trouble = await listens(address, listener.port);
    const failure = `listener ${listener.name} at ${address}:${listener.port}: ${trouble}`;
    return trouble === undefined
      ? []
      : [symptom(`${name}: ${failure}`, `The ${name} accepts no connection on its ${ended(failure)}`)];
  });
  return (await Promise.all(problems)).flat();
}

async function listens(host: string, port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: TIMEOUT });
    const end = (trouble?: string): void => {
      socket.destroy();
      resolve(trouble);
    };
    socket.on('connect', () => end());
    socket.on('timeout', () => end(`no answer within ${TIMEOUT / 1000} s`));
    socket.on('error', (error) => end(messageOf(error)));
  });
}

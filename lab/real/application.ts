import { GATEWAY, PORTS } from './site.js';

/** The images of this registry exist only in the lab. */
export const LAB_REGISTRY = 'lab.test';

/**
 * A replicated web server, and clients that ask it and DNS. Both are ordinary workloads, which a drain evicts. The web
 * server comes first, because the clients must not start before it is ready.
 * @param until when the clients stop, in milliseconds since the epoch.
 */
export function application(until: number): Record<'web' | 'client', object[]> {
  const env = [
    { name: 'UNTIL', value: String(until) },
    { name: 'REPORT_TO', value: `${GATEWAY}:${PORTS.results}` },
    { name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } },
  ];
  const spec = { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080 }] };
  return {
    web: [
      { apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' }, spec },
      ...replicated('web', { readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 2, timeoutSeconds: 2 } }),
    ],
    client: replicated('client', { env }),
  };
}

function replicated(name: string, container: object): object[] {
  const selector = { matchLabels: { app: name } };
  const spread = {
    maxSkew: 1,
    topologyKey: 'kubernetes.io/hostname',
    whenUnsatisfiable: 'DoNotSchedule',
    nodeTaintsPolicy: 'Honor',
  };
  const template = {
    metadata: { labels: selector.matchLabels },
    spec: {
      containers: [{ name, image: `${LAB_REGISTRY}/${name}:1`, ...container }],
      topologySpreadConstraints: [{ ...spread, labelSelector: selector }],
    },
  };
  return [
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec: { replicas: 2, selector, template } },
    { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name }, spec: { minAvailable: 1, selector } },
  ];
}

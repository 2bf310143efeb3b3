import type { Kubernetes, Linstor, Proxmox, Session as Clients, Talos } from '@prox-ops/operations';

export interface Session {
  kubernetes: Kubernetes;
  apiServers: Clients['apiServers'];
  talos: Talos;
  proxmox: Proxmox;
  linstor?: Linstor;
}

import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import type { Linstor } from '@prox-ops/operations/systems/linstor/client/client';
import type { Proxmox } from '@prox-ops/operations/clients/proxmox/client';
import type { Session as Clients } from '@prox-ops/operations/clients/session';
import type { Talos } from '@prox-ops/operations/clients/talos';

export interface Session {
  kubernetes: Kubernetes;
  apiServers: Clients['apiServers'];
  talos: Talos;
  proxmox: Proxmox;
  linstor?: Linstor;
}

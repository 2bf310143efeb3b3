import { demandPrivileges, visible } from './access/needs.js';
import { Router } from './http/router.js';
import { accessRoutes } from './routes/access.js';
import { backupRoutes } from './routes/backup.js';
import { cephRoutes } from './routes/ceph.js';
import { clusterRoutes } from './routes/cluster.js';
import { firewallRoutes } from './routes/firewall.js';
import { guestRoutes } from './routes/guest.js';
import { hostRoutes } from './routes/host.js';
import { mappingRoutes } from './routes/mappings.js';
import { membershipRoutes } from './routes/memberships.js';
import { nodeRoutes } from './routes/nodes.js';
import { poolRoutes } from './routes/pools.js';
import { qemuRoutes } from './routes/qemu.js';
import { snapshotRoutes } from './routes/snapshots.js';
import { storageConfigRoutes } from './routes/storage-config.js';
import { storageRoutes } from './routes/storage.js';
import { taskRoutes } from './routes/tasks.js';

const ROUTES = [
  accessRoutes,
  backupRoutes,
  clusterRoutes,
  membershipRoutes,
  nodeRoutes,
  hostRoutes,
  storageRoutes,
  storageConfigRoutes,
  taskRoutes,
  qemuRoutes,
  guestRoutes,
  snapshotRoutes,
  firewallRoutes,
  cephRoutes,
  mappingRoutes,
  poolRoutes,
].flat();

/** The API as a token gets it. */
export const API = new Router(ROUTES, { demandPrivileges, visible });

/** The API as root gets it, who needs no privilege. */
export const ROOT_API = new Router(ROUTES, {
  demandPrivileges: () => undefined,
  visible: (_route, _call, answer) => answer,
});

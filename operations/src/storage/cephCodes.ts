import type { CephCheck } from '../clients/proxmox/ceph.js';

/*
 * The health codes of Ceph 19 to 21, for Rook and for the Ceph of the Proxmox hosts. A code decides, not Ceph's overall
 * health: a complete cluster can be HEALTH_ERR for months, and a HEALTH_WARN can mean that only one copy is left.
 * Ceph's manual lacks some codes. Its source has all: in src/mon, OSDMap.cc, MDSMap.cc, MMDSBeacon.h, BlueStore.cc and the
 * manager's modules.
 */

type Danger =
  /** Copies are damaged or cannot be found. The one on the node that leaves may be the last good one. */
  | 'damaged copies'
  | 'missing copies'
  | 'missing monitor'
  /** All copies exist, but the absence of a node is riskier than usual. The owner may accept that. */
  | 'weakness'
  /** A reminder, a past event, or a matter of speed. */
  | 'none'
  /** The table lacks the code. */
  | 'unknown';

interface HealthCode {
  danger: Danger;
  /** What the owner does, in the imperative. For a code that ends without help: if it has not. */
  cure: string;
  endsByItself?: true;
  /** Clients cannot read or write some of their data. */
  stopsClients?: true;
  /** It is expected while OSDs are down, and until Ceph has copied their data. */
  followsOsds?: true;
}

const WHILE_OSDS_RETURN = { endsByItself: true, followsOsds: true } as const;
const START_OSDS = 'start the OSDs that are down, or replace them';
const MAKE_ROOM = 'delete data or add OSDs';
const CHECK_NETWORK = 'check the network between the hosts of Ceph';
const CHECK_DISK = 'check the disk of the OSD, and replace it if it is failing';
const START_MDS = 'start the metadata servers of the file system';

/** Each row has codes that are separated by white space. */
const ROWS: readonly [codes: string, HealthCode][] = [
  ['OBJECT_UNFOUND', { danger: 'damaged copies', cure: 'start every OSD that may have these objects' }],
  ['PG_DAMAGED OSD_SCRUB_ERRORS', { danger: 'damaged copies', cure: 'repair the placement groups (ceph pg repair)' }],

  ['OSD_DOWN', { danger: 'missing copies', ...WHILE_OSDS_RETURN, cure: START_OSDS }],
  ['PG_DEGRADED', { danger: 'missing copies', ...WHILE_OSDS_RETURN, cure: 'give each pool enough hosts with OSDs' }],
  ['PG_AVAILABILITY', { danger: 'missing copies', ...WHILE_OSDS_RETURN, stopsClients: true, cure: START_OSDS }],
  ['PG_RECOVERY_FULL PG_BACKFILL_FULL', { danger: 'missing copies', cure: MAKE_ROOM }],
  [
    'DEGRADED_STRETCH_MODE RECOVERING_STRETCH_MODE',
    { danger: 'missing copies', endsByItself: true, cure: 'start the OSDs and monitors of the site that is missing' },
  ],
  ['MON_DOWN', { danger: 'missing monitor', endsByItself: true, cure: 'start the monitor, or replace it' }],

  ['OSD_FULL', { danger: 'weakness', stopsClients: true, cure: MAKE_ROOM }],
  ['POOL_FULL', { danger: 'weakness', stopsClients: true, cure: 'delete data, or raise the quota of the pool' }],
  ['MON_DISK_CRIT', { danger: 'weakness', stopsClients: true, cure: 'free space on the disk of the monitor' }],
  ['OSD_UNREACHABLE', { danger: 'weakness', stopsClients: true, cure: "put the OSDs' addresses into public_network" }],
  ['MDS_DAMAGE MDS_READ_ONLY', { danger: 'weakness', stopsClients: true, cure: 'repair the file system' }],
  ['MDS_ALL_DOWN', { danger: 'weakness', stopsClients: true, endsByItself: true, cure: START_MDS }],

  // Rook sets the flag noout on a drained host, and removes it when Ceph has recovered.
  ['OSD_FLAGS', { danger: 'weakness', ...WHILE_OSDS_RETURN, cure: 'remove the flags (ceph osd unset-group)' }],
  ['OBJECT_MISPLACED', { danger: 'weakness', ...WHILE_OSDS_RETURN, cure: 'check the CRUSH rules of the pools' }],
  [
    'SLOW_OPS REQUEST_SLOW REQUEST_STUCK PENDING_CREATING_PGS',
    { danger: 'weakness', ...WHILE_OSDS_RETURN, cure: 'check the disk and the load of the slow daemon' },
  ],
  ['MON_CLOCK_SKEW', { danger: 'weakness', endsByItself: true, cure: 'synchronize the clocks of the monitors' }],
  ['MON_NETSPLIT', { danger: 'weakness', endsByItself: true, cure: CHECK_NETWORK }],
  // Without a manager, the state of the placement groups is out of date.
  ['MGR_DOWN', { danger: 'weakness', endsByItself: true, cure: 'start a manager' }],
  [
    'FS_DEGRADED FS_WITH_FAILED_MDS MDS_UP_LESS_THAN_MAX MDS_INSUFFICIENT_STANDBY MDS_ESTIMATED_REPLAY_TIME',
    { danger: 'weakness', endsByItself: true, cure: START_MDS },
  ],
  [
    'MDS_SLOW_REQUEST MDS_SLOW_METADATA_IO MDS_TRIM MDS_CLIENTS_LAGGY MDS_CLIENTS_LAGGY_MANY',
    { danger: 'weakness', ...WHILE_OSDS_RETURN, cure: 'check the load of the metadata servers and of their OSDs' },
  ],
  [
    'MDS_CLIENT_LATE_RELEASE MDS_CLIENT_LATE_RELEASE_MANY',
    { danger: 'weakness', endsByItself: true, cure: 'restart the client that does not respond' },
  ],
  [
    'NVMEOF_GATEWAY_DOWN NVMEOF_GATEWAY_DELETING',
    { danger: 'weakness', endsByItself: true, cure: 'read the log of the gateway' },
  ],

  ['OSDMAP_FLAGS', { danger: 'weakness', cure: 'remove the flags (ceph osd unset)' }],
  [
    'OSD_NEARFULL OSD_BACKFILLFULL POOL_NEARFULL POOL_BACKFILLFULL BLUEFS_AVAILABLE_SPACE BLUEFS_LOW_SPACE',
    { danger: 'weakness', cure: MAKE_ROOM },
  ],
  // POOL_NEAR_FULL is about a quota. POOL_NEARFULL, above, is about the OSDs of the pool.
  ['POOL_NEAR_FULL CACHE_POOL_NEAR_FULL', { danger: 'weakness', cure: 'delete data, or raise the limit of the pool' }],
  ['OSD_OUT_OF_ORDER_FULL', { danger: 'weakness', cure: 'order the ratios nearfull, backfillfull and full' }],
  ['MON_DISK_LOW', { danger: 'weakness', cure: 'free space on the disk of the monitor' }],
  ['MON_DISK_BIG', { danger: 'weakness', cure: 'compact the database of the monitor' }],
  ['MON_COLOCATED', { danger: 'weakness', cure: 'give each monitor its own host' }],
  ['MULTIMDS_WITH_OLDSNAPS', { danger: 'weakness', cure: 'set max_mds of the file system to 1' }],
  ['TOO_FEW_OSDS', { danger: 'weakness', cure: 'add OSDs' }],
  ['POOL_NO_REDUNDANCY', { danger: 'weakness', cure: 'give the pool more than one copy' }],
  ['BLAUM_ROTH_W_IS_NOT_PRIME', { danger: 'weakness', cure: 'move the data to a pool with another erasure code' }],
  [
    'DEVICE_HEALTH DEVICE_HEALTH_IN_USE DEVICE_HEALTH_TOOMANY',
    { danger: 'weakness', cure: 'replace the failing disks' },
  ],
  [
    `OSD_TOO_MANY_REPAIRS BLUESTORE_SPURIOUS_READ_ERRORS BLOCK_DEVICE_STALLED_READ_ALERT WAL_DEVICE_STALLED_READ_ALERT
     DB_DEVICE_STALLED_READ_ALERT EXTBLKDEV`,
    { danger: 'weakness', cure: CHECK_DISK },
  ],
  ['BLUESTORE_DISK_SIZE_MISMATCH OSD_FILESTORE', { danger: 'weakness', cure: 'create the OSD again' }],
  ['BLUESTORE_NO_COMPRESSION', { danger: 'weakness', cure: 'repair the installation of the OSD, and restart it' }],
  ['DAEMON_OLD_VERSION OSD_UPGRADE_FINISHED', { danger: 'weakness', cure: 'finish the upgrade of Ceph' }],
  ['OSD_NO_SORTBITWISE', { danger: 'weakness', cure: 'set the flag sortbitwise' }],
  ['OSD_NO_DOWN_OUT_INTERVAL', { danger: 'weakness', cure: 'set mon_osd_down_out_interval above 0' }],
  ['AUTH_BAD_CAPS', { danger: 'weakness', cure: 'correct the capabilities of the user (ceph auth caps)' }],
  ['AUTH_EMERGENCY_CIPHERS_SET', { danger: 'weakness', cure: 'restart the monitors without their emergency ciphers' }],
  ['NVMEOF_SINGLE_GATEWAY', { danger: 'weakness', cure: 'add a second gateway' }],
  [
    `INCORRECT_NUM_BUCKETS_STRETCH_MODE UNEVEN_WEIGHTS_STRETCH_MODE STRETCH_MODE_BUCKET_WEIGHT_IMBALANCE
     NONEXISTENT_MON_CRUSH_LOC_STRETCH_MODE MON_LOCATION_NOT_SET`,
    { danger: 'weakness', cure: 'give the cluster two sites of equal weight, each with its monitors' },
  ],

  // Ceph averages its heartbeats over 15 minutes, so one that was slow during a reboot is reported for that long.
  ['OSD_SLOW_PING_TIME_BACK OSD_SLOW_PING_TIME_FRONT', { danger: 'none', endsByItself: true, cure: CHECK_NETWORK }],
  // The first two are errors since Ceph 19.2.6 and 20.2.4.
  [
    `AUTH_INSECURE_SERVICE_KEY_TYPE AUTH_INSECURE_SERVICE_TICKETS AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE
     AUTH_INSECURE_CLIENT_KEY_TYPE`,
    { danger: 'none', cure: 'rotate the keys to the type aes256k' },
  ],
  [
    'AUTH_INSECURE_KEYS_ALLOWED AUTH_INSECURE_KEYS_CREATABLE',
    { danger: 'none', cure: 'allow only the cipher aes256k' },
  ],
  [
    'AUTH_INSECURE_GLOBAL_ID_RECLAIM AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED',
    { danger: 'none', cure: 'upgrade the clients, and turn off auth_allow_insecure_global_id_reclaim' },
  ],
  [
    'RECENT_CRASH RECENT_MGR_MODULE_CRASH',
    { danger: 'none', cure: 'read and archive the crashes (ceph crash ls-new)' },
  ],
  ['MGR_MODULE_ERROR MGR_MODULE_DEPENDENCY', { danger: 'none', cure: 'restart the manager, or disable the module' }],
  ['BLUESTORE_SLOW_OP_ALERT', { danger: 'none', cure: CHECK_DISK }],
  ['BLUEFS_SPILLOVER', { danger: 'none', cure: 'give the OSD a larger device for its database' }],
  ['BLUESTORE_BLUEFS_OVERSIZED', { danger: 'none', cure: 'compact the database of the OSD' }],
  ['BLUESTORE_FRAGMENTATION BLUESTORE_FREE_FRAGMENTATION', { danger: 'none', cure: 'create the OSD again' }],
  [
    'BLUESTORE_LEGACY_STATFS BLUESTORE_NO_PER_POOL_OMAP BLUESTORE_NO_PER_PG_OMAP',
    { danger: 'none', cure: 'convert the OSD (ceph-bluestore-tool repair)' },
  ],
  ['PG_NOT_SCRUBBED PG_NOT_DEEP_SCRUBBED', { danger: 'none', cure: 'scrub the placement groups (ceph pg deep-scrub)' }],
  ['PG_SLOW_SNAP_TRIMMING', { danger: 'none', endsByItself: true, cure: 'check the load of the OSDs' }],
  [
    `TOO_FEW_PGS TOO_MANY_PGS POOL_TOO_FEW_PGS POOL_TOO_MANY_PGS MANY_OBJECTS_PER_PG POOL_PG_NUM_NOT_POWER_OF_TWO
     SMALLER_PGP_NUM`,
    { danger: 'none', cure: 'adjust the number of placement groups' },
  ],
  [
    'POOL_TARGET_SIZE_BYTES_OVERCOMMITTED POOL_HAS_TARGET_SIZE_BYTES_AND_RATIO',
    { danger: 'none', cure: 'correct target_size_bytes of the pool' },
  ],
  ['POOL_APP_NOT_ENABLED', { danger: 'none', cure: 'name the application of the pool' }],
  ['CACHE_POOL_NO_HIT_SET', { danger: 'none', cure: 'give the cache pool a hit set' }],
  ['LARGE_OMAP_OBJECTS', { danger: 'none', cure: 'reshard the bucket, or raise the threshold' }],
  ['OLD_CRUSH_TUNABLES OLD_CRUSH_STRAW_CALC_VERSION', { danger: 'none', cure: 'update the CRUSH tunables' }],
  ['OSD_ORPHAN', { danger: 'none', cure: 'remove the OSD from the CRUSH map' }],
  ['MON_MSGR2_NOT_ENABLED', { danger: 'none', cure: 'enable the protocol (ceph mon enable-msgr2)' }],
  [
    'MDS_CACHE_OVERSIZED MDS_CLIENT_RECALL MDS_CLIENT_RECALL_MANY MDS_CLIENT_OLDEST_TID MDS_CLIENT_OLDEST_TID_MANY',
    { danger: 'none', cure: 'restart the client, or give the metadata server a larger cache' },
  ],
  ['MDS_CLIENTS_BROKEN_ROOTSQUASH', { danger: 'none', cure: 'upgrade the clients that use root_squash' }],
  ['FS_INLINE_DATA_DEPRECATED', { danger: 'none', cure: 'turn off inline_data of the file system' }],
  ['DEPRECATED_EC_PLUGIN', { danger: 'none', cure: 'move the data to a pool with another erasure code' }],
  [
    'MGR_INFLUX_NO_SERVER MGR_INFLUX_SEND_FAILED MGR_INFLUX_DB_LIST_FAILED MGR_INFLUX_QUEUE_FULL',
    { danger: 'none', cure: "check the server of the manager's module influx" },
  ],
  ['TELEMETRY_CHANGED', { danger: 'none', cure: 'turn telemetry on again, or off' }],
  ['DASHBOARD_DEBUG', { danger: 'none', cure: "turn off the dashboard's debug mode" }],
];

const TABLE = new Map(ROWS.flatMap(([codes, row]) => codes.split(/\s+/).map((code) => [code, row] as const)));

const UNKNOWN: HealthCode = {
  danger: 'unknown',
  cure: 'find out what it means, because prox-ops does not know this code',
};

export function meaningOf(code: string): HealthCode {
  // Each type of CRUSH bucket has its own code, like OSD_HOST_DOWN.
  return TABLE.get(code.replace(/^OSD_[A-Z]+_DOWN$/, 'OSD_DOWN')) ?? UNKNOWN;
}

export type ReportedCode = Omit<CephCheck, 'details'>;

export function isHarmless({ code }: ReportedCode): boolean {
  return meaningOf(code).danger === 'none';
}

export function isUnknown({ code }: ReportedCode): boolean {
  return meaningOf(code).danger === 'unknown';
}

export function endsByItself({ code }: ReportedCode): boolean {
  return meaningOf(code).endsByItself === true;
}

export function lacksCopies({ code }: Pick<ReportedCode, 'code'>): boolean {
  return ['damaged copies', 'missing copies'].includes(meaningOf(code).danger);
}

/** No setting accepts missing copies or monitors. */
export function isAcceptable(reported: Pick<ReportedCode, 'code'>): boolean {
  return !lacksCopies(reported) && meaningOf(reported.code).danger !== 'missing monitor';
}

/** Whether clients may be unable to read and write. */
export function stopsClients({ code, message, isError }: ReportedCode): boolean {
  if (code === 'OSDMAP_FLAGS') return message.includes('pause');
  const meaning = meaningOf(code);
  return meaning.stopsClients === true || (isError && (lacksCopies({ code }) || meaning.danger === 'unknown'));
}

/** What cures these codes, as a clause. Codes with the same cure are named together. */
export function curesOf(reported: readonly ReportedCode[]): string {
  const byCure = [...Map.groupBy(reported, ({ code }) => meaningOf(code).cure)];
  return byCure.map(([cure, same]) => `for ${same.map(({ code }) => code).join(' and ')}, ${cure}`).join('; ');
}

/** What the owner does about these codes, as sentences. It is to wait only if all of them end without help. */
export function cephAdvice(reported: readonly ReportedCode[]): string {
  const lasting = reported.filter((one) => !endsByItself(one));
  if (lasting.length > 0) return `Repair Ceph (ceph health detail): ${curesOf(lasting)}.`;
  return `Wait until Ceph has recovered. If it does not (ceph health detail): ${curesOf(reported)}.`;
}

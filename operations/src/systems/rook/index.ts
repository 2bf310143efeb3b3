import type { StorageDefinition } from '../../storage/definition.js';
import { cephCheck, cephPart } from './check.js';
import { daemonsServing } from './daemons.js';
import { keepsCephData, NAME, readRook } from './rookCeph.js';

export const rook: StorageDefinition = {
  name: NAME,
  parts: {
    drivers: /\.csi\.ceph\.com$/,
    pods: { app: /^rook-(ceph-|discover$)|^csi-(rbd|cephfs)|\.csi\.ceph\.com-(ctrl|node)plugin/ },
    directories: /^\/var\/lib\/(rook|ceph|cephcsi)(\/|$)/,
    daemons: { app: /^rook-ceph-(mon|osd|crashcollector|exporter)/ },
    guardedPods: { app: /^rook-ceph-osd$/ },
    servers: { pods: { app: /^rook-ceph-(mon|osd|mds)$/ }, of: daemonsServing },
    ownsClaim: keepsCephData,
  },
  read: readRook,
  checks: { onlyBeforeDrain: cephCheck, part: cephPart },
};

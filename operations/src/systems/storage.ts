import type { StorageDefinition } from '../storage/definition.js';
import { linstor } from './linstor/index.js';
import { longhorn } from './longhorn/index.js';
import { mayastor } from './mayastor/index.js';
import { rook } from './rook/index.js';

/** The storage systems that prox-ops knows, in the order of their findings and checks. */
export const STORAGE_SYSTEMS: readonly StorageDefinition[] = [linstor, longhorn, rook, mayastor];

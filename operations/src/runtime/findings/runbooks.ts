import { packagePath } from '../files/packagePath';

/** Sections that messages refer to, if the next step needs more than a command. A test checks that they exist. */
const section = (title: string): string => `${packagePath('docs/outages.md')}, '${title}'`;

export const UNKNOWN_CAUSE = section('The cause is not known');
export const OTHER_ADDRESS = section('A node has another address');
export const DEAD_DISK = section('A disk has died');
export const DEAD_HOST = section('A Proxmox host is dead');
export const LOST_STATE = section('The state is damaged or lost');
export const AFTER_LEAK = packagePath('docs/state.md#after-a-leak');
export const SILENT_LINSTOR = section('LINSTOR does not answer');
export const OFFLINE_SATELLITE = section('A LINSTOR satellite is offline');
export const FAULTY_REPLICA = section('A LINSTOR replica is faulty');
export const SPLIT_BRAIN = section('Replicas disagree (split brain)');
export const FULL_ETCD = section('etcd is full');
export const SPREAD_COPIES = packagePath('docs/hosts.md#keep-copies-on-different-hosts');

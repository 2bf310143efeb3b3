import { portsOr } from '../stack/ports';
import { readHistory } from './history';
import { planDigest, programDigest } from './planDigest';
import { readTokenAccess } from './privileges';
import { factoryList } from './unknownReleases';

export const planPorts = portsOr({ readHistory, planDigest, programDigest, readTokenAccess, factoryList });
export type PlanPorts = ReturnType<typeof planPorts>;

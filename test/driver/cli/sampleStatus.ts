import type { StackStatus } from '../../../driver/plan/stackStatus';

/** Of a cluster in which nothing differs, except for `more`. */
export function statusWith(more: Partial<StackStatus>): StackStatus {
  return {
    ...{ facts: { kubernetes: { value: [] }, nodes: [] }, causes: [], sides: new Map(), unread: [] },
    ...{ nodes: [], state: { nodes: [] }, edits: [], manualChanges: [], kept: [], held: [], failedReleases: [] },
    ...more,
  };
}

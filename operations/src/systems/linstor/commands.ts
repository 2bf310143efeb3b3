// What `adopt`, `orphans` and `rebuild` ask about LINSTOR by name.
export { isDiskful, lastCopies, placeCounts, sameName } from './rules.js';
export { type NewDisks, storageReport, type StorageReport } from './storageReport.js';

import * as fc from 'fast-check';

/** A property test tries the same values in each run. SEED chooses others. */
fc.configureGlobal({ seed: Number(process.env['SEED'] ?? 1) });

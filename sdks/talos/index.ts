export * as client from './client/index.js';
export * as cluster from './cluster/index.js';
export * as imagefactory from './imagefactory/index.js';
/** @deprecated Use `imagefactory`, which is its name in the published package. */
export * as imageFactory from './imagefactory/index.js';
export * as machine from './machine/index.js';
export * from './provider.js';
export * as types from './types/index.js';

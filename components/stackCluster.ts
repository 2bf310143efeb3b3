// A released import path.
export * from './index';

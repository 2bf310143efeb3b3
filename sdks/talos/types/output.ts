export * as machine from './machine.js';

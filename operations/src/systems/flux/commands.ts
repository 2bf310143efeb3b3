// What `backup` asks about Flux by name.
export { exportFlux } from './export.js';

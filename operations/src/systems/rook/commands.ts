// What `destroy` asks about Rook by name.
export { cephLostWithVms } from './teardown.js';

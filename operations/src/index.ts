import './runtime/requireNode.js';

// The states of existing clusters call these by name, with the arguments that they have now. Never rename or remove one.
export { dataDiskProvider, dataDiskSizeProvider } from './lifecycle/dataDiskProviders.js';
export { identityProvider, lifecycleProvider } from './lifecycle/providers.js';
export { diffStep as diffBracket, diffIdentity } from './lifecycle/diff.js';
export { refuseInterrupted } from './lifecycle/interrupted.js';
export { join, removeNode } from './lifecycle/steps.js';
export { leave } from './migrations/storedProviders.js';

// What the checks and a rollout ask about Flux.
export {
  fluxBeforeCheck,
  fluxCheck,
  type FluxFinding,
  type FluxObject,
  fluxObjects,
  fluxProblems,
  followFlux,
} from './check.js';
export { type KustomizationName, resumeKustomizations, suspendKustomizations } from './suspension.js';

import { realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { pins, PinsError, pinsFile, type Pins } from '../../config/shapes/pins';
import { orFail } from '../run/exit';

/** The pinned versions. @throws CommandError that lists all problems of versions.yaml. */
export function knownPins(): Pins {
  return orFail(PinsError, pins);
}

/** Whether versions.yaml belongs to the project, which is then a clone of prox-ops. */
export function hasOwnPins(project: string): boolean {
  return dirname(pinsFile()) === realpathSync(project);
}

/** For a violation that prox-ops itself never causes. A project has no copy of the components to edit. */
export const OWN_CODE = 'Remove the resource or transformation of your program that causes this.';

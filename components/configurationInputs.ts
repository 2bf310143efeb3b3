/**
 * The inputs of a machine configuration that an update may ignore.
 * Never `node`: the state keeps this list, and the engine asks it at the next replacement of the VM.
 * It would then update the configuration of the deleted machine, and never start the new one.
 */
export const CONFIGURATION_INPUTS = ['machineConfigurationInput', 'clientConfiguration', 'applyMode', 'timeouts'];

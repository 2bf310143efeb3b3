import { FirstAddOns, type FirstAddOnsArgs } from './firstAddOns';

/** @deprecated Use `FirstAddOns`. The bootstrap of etcd is `EtcdBootstrap`. */
export class Bootstrap extends FirstAddOns {}

/** @deprecated Use `FirstAddOnsArgs`. */
export type BootstrapArgs = FirstAddOnsArgs;

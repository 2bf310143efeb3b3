export { type JoinProgress as Diagnosis, readJoinProgress as diagnoseJoin } from './machines';

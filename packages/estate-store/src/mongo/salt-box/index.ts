export type {
  SaltBoxCollection,
  SaltBoxData,
  SaltBoxMinion,
  SaltBoxPillar,
  SaltBoxTask,
  SaltBoxTemplate,
} from './documents.ts';
export { readSaltBox } from './read.ts';

export type {
  SaltBox,
  SaltBoxCollection,
  SaltBoxMinion,
  SaltBoxPillar,
  SaltBoxTask,
  SaltBoxTemplate,
} from './documents.ts';
export { readSaltBox } from './read.ts';

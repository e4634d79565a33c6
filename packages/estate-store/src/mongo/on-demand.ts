// Loading the MongoDB driver takes longer than opening a SQLite store, so it is loaded only when needed.
import type * as Archive from './archive.ts';
import type * as Inspect from './inspect.ts';
import type * as Store from './store.ts';

export const openMongoStore: typeof Store.openMongoStore = async (...args) =>
  (await import('./store.ts')).openMongoStore(...args);

export const openMongoReader: typeof Store.openMongoReader = async (...args) =>
  (await import('./store.ts')).openMongoReader(...args);

export const openMongoSource: typeof Archive.openMongoSource = async (...args) =>
  (await import('./archive.ts')).openMongoSource(...args);

export const openMongoSnapshot: typeof Archive.openMongoSnapshot = async (...args) =>
  (await import('./archive.ts')).openMongoSnapshot(...args);

export const openMongoTarget: typeof Archive.openMongoTarget = async (...args) =>
  (await import('./archive.ts')).openMongoTarget(...args);

export const inspectMongoAccess: typeof Inspect.inspectMongoAccess = async (...args) =>
  (await import('./inspect.ts')).inspectMongoAccess(...args);

export const readMongoInstallationId: typeof Inspect.readMongoInstallationId = async (...args) =>
  (await import('./inspect.ts')).readMongoInstallationId(...args);

export const needsMongoMigration: typeof Inspect.needsMongoMigration = async (...args) =>
  (await import('./inspect.ts')).needsMongoMigration(...args);

export const readMongoRankInputs: typeof Inspect.readMongoRankInputs = async (...args) =>
  (await import('./inspect.ts')).readMongoRankInputs(...args);

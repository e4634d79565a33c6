export {
  decodeBase64,
  decrypt,
  encrypt,
  KEY_BYTES,
  type Kek,
  type Keys,
  NONCE_BYTES,
  openValue,
  resealValue,
  rewrapDek,
  sealValue,
  UnstorableValue,
} from './envelope.ts';
export { fixedKeys } from './fixed-keys.ts';
export { explainKeyCommand, KEY_COMMAND_LIMIT_S, withoutKeys } from './key-command.ts';
export {
  type Keyring,
  type KeyringOptions,
  type KeyVersion,
  MAX_NOTICE_MS,
  openKeyring,
  USES_LIMIT,
  USES_PER_BYTE,
} from './keyring.ts';
export { openRestoredKeys } from './restored-keys.ts';
export { listStateDir, openStateDir, stateFault } from './state/files.ts';
export { folderState } from './state/folder.ts';
export { moveToFolder, moveToStream } from './state/move.ts';
export { COPY_FILE, type ReplicaOptions } from './state/replica.ts';
export { readOrCreate, removeExpired, type State } from './state/state.ts';
export { openStreamState } from './state/stream.ts';
export {
  isSameVersion,
  openKey,
  type RootKey,
  sealKey,
  toRootKey,
  versionRef,
  zKeyName,
  zSealedKey,
} from './versions.ts';

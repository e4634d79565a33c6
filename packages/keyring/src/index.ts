export {
  decodeBase64,
  decrypt,
  encrypt,
  KEY_BYTES,
  type Kek,
  type KekProvider,
  NONCE_BYTES,
  openValue,
  resealValue,
  rewrapDek,
  sealValue,
  UnstorableValue,
} from './envelope.ts';
export { createFixedKeys } from './fixed-keys.ts';
export { describeKeyCommandFailure, KEY_COMMAND_TIMEOUT_S, redactStderrTail } from './key-command.ts';
export {
  KEY_USES_PER_COUNTER_BYTE,
  type Keyring,
  type KeyringOptions,
  type KeyVersion,
  MAX_KEY_USES,
  MAX_ROTATION_NOTICE_MS,
  openKeyring,
} from './keyring.ts';
export { openBackupDecryptionCheck } from './restored-keys.ts';
export { listStateDir, openStateDir, toStateError } from './state/files.ts';
export { createFolderState } from './state/folder.ts';
export { moveToFolder, moveToStream } from './state/move.ts';
export { type ReplicaOptions, STREAM_COPY_FILE } from './state/replica.ts';
export { type KmsStateStore, readOrCreateEntry, removeExpiredEntries } from './state/state.ts';
export { openStreamState } from './state/stream.ts';
export {
  formatVersionRef,
  isSameKeyVersion,
  type RootKey,
  sealKey,
  toRootKey,
  unsealKey,
  zKeyName,
  zSealedKey,
} from './versions.ts';

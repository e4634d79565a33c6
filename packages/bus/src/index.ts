export { findStalledStreams } from './ack-tracker.ts';
export {
  applyBackupUpdate,
  type BackupUpdate,
  findLastBackup,
  keepOnlyBackupDates,
  type LastBackup,
} from './backup-status.ts';
export type { BucketEntry, NewEntry } from './bucket-entries.ts';
export { type Bus, connectBus } from './bus.ts';
export { createBusFitnessChecks } from './bus-checks.ts';
export type { BusOptions } from './connect.ts';
export { type BusConfig, connectService } from './connect-service.ts';
export { type ConsumeOptions, type ConsumerState, DONE_VERDICT, type MessageVerdict } from './consume.ts';
export type { MessageTask } from './consume-window.ts';
export type { ProcessPlacement } from './deploy-metadata.ts';
export type { ExchangeClientIdentity, IncomingPublication } from './exchange/clients.ts';
export { EXCHANGE_GOGC, INBOX_STREAM_PREFIX, renderExchangeAccounts } from './exchange/config.ts';
export { type ConnectedExchange, connectExchange, type Inbox } from './exchange/exchange.ts';
export { type InboxEvent, parseReceiptSeq, pickFirstInboxSeq } from './exchange/inbox.ts';
export type { FailedEventKind } from './exchange/inbox-dead-letters.ts';
export type { InboxOwner } from './exchange/inbox-owner.ts';
export { deriveExchangeSecret, deriveExchangeUserKey } from './exchange/keys.ts';
export { HEARTBEAT_MS } from './exchange/peers.ts';
export { type FolderOwnerWatch, watchFolderOwner } from './folder-owner.ts';
export { connectInspector, type Inspector, type StoredDeadLetter } from './inspect.ts';
export type { BusLogger } from './logger.ts';
export {
  type NatsConfigOptions,
  renderNatsConfig,
  renderProductionNatsConfig,
  renderPublicKeys,
  stripPermissions,
} from './nats-config.ts';
export { createUserNkey, deriveUserNkey, getPublicKeys, parseUserNkey, type UserNkey } from './nkey.ts';
export { isNotFound } from './not-found.ts';
export { EXCHANGE_PING_CONFIG, SERVER_PING_CONFIG } from './ping-settings.ts';
export type { ServiceInstance } from './processes.ts';
export type { StreamConfigChange } from './provision.ts';
export type { DurableMessage } from './publish.ts';
export type { Delivery, PullOptions } from './pull.ts';
export {
  CONTINUED_STREAM_KEY,
  ORIGINAL_CREATION_TIME_KEY,
  type StoredMessage,
  type StreamBounds,
  type StreamBoundsAndSize,
} from './read-stream.ts';
export { findNatsVersionProblem } from './requirements/server.ts';
export { type BusRoute, type BusServiceOptions, createBusRoute, type RunningBusService } from './serve.ts';
export { isStreamFull, type StreamSpace } from './stream-space.ts';
export type { ConsumerLag, StreamStatus } from './stream-status.ts';
export type { StreamSettings } from './streams.ts';
export type { BusSnapshot } from './survey.ts';
export { collectVitals } from './vitals.ts';
export { isNoResponders, isNotPermitted, isTimeout } from './wire-error.ts';

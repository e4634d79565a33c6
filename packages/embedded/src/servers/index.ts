export { type Child, type ChildOptions, type ExitStatus, startChild } from './child.ts';
export { unpackDebianPackages } from './debian.ts';
export { compileNatsServer, findNatsServer, NATS_MODULE, NATS_SERVER_SPEC } from './find-nats.ts';
export { findRedisServer, REDIS_SERVER_SPEC } from './find-redis.ts';
export { type FindServerOptions, findOrInstallServers, type ServerBinary } from './find-server.ts';
export { findFreePort } from './free-port.ts';
export { findAptMirror } from './mirror.ts';
export { withProgress } from './progress.ts';
export { getValkeyCommandLogSettings } from './redis-config.ts';
export { type NatsOptions, type NatsServer, startNats } from './start-nats.ts';
export { type RedisOptions, type RedisServer, startRedis } from './start-redis.ts';
export { createRestartableServer, type RunningServer, waitUntilReady } from './supervise.ts';
export {
  findOnPath,
  getInstallerEnv,
  getToolsCacheDir,
  installOnce,
  type ReportProgress,
  runCommand,
} from './tools.ts';

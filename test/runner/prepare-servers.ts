import { findNatsServer, findRedisServer, type ReportProgress } from '@colonnade/embedded/servers';

const finders = {
  COLONNADE_NATS_SERVER: findNatsServer,
  COLONNADE_REDIS_SERVER: findRedisServer,
};

/**
 * Finds or installs the servers once, before any test has to wait for them, and tells the tests where they are. If a
 * server is unavailable, this reports it and the tests that need it skip themselves.
 */
export async function prepareServers(report: ReportProgress): Promise<void> {
  for (const [variable, find] of Object.entries(finders)) {
    try {
      process.env[variable] = (await find({ report })).path;
    } catch (error) {
      report((error as Error).message);
    }
  }
}

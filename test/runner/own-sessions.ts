import path from 'node:path';
import process from 'node:process';
import { findOnPath } from '@colonnade/embedded/servers';

/**
 * Makes every test file started from now on the leader of its own session. Linux divides CPU time between sessions
 * first, and each server under test has its own. If the test files stayed in the runner's session, together they would
 * get only as much CPU as one server, and would stall for seconds while a cluster is running.
 */
export function startFilesInOwnSessions(): void {
  if (process.platform !== 'linux' || findOnPath('setsid', process.env).length === 0) return;
  process.env.COLONNADE_TEST_NODE = process.execPath;
  // node:test has no option for starting a session, but it launches each file with `process.execPath`.
  process.execPath = path.join(import.meta.dirname, 'node-in-own-session.sh');
}

import path from 'node:path';
import process from 'node:process';
import { findOnPath } from '@colonnade/embedded/servers';

/**
 * Starts each test file from now on as the leader of its own session.
 * Linux shares the processor between sessions first, and each server under test has one. In the runner's session, all
 * test files together would get as much as one server, and stand still for seconds beside a cluster.
 */
export function startFilesInOwnSessions(): void {
  if (process.platform !== 'linux' || findOnPath('setsid', process.env).length === 0) return;
  process.env.COLONNADE_TEST_NODE = process.execPath;
  // node:test starts this program for a file, and has no option for a session.
  process.execPath = path.join(import.meta.dirname, 'node-in-own-session.sh');
}

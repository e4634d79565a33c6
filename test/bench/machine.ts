import { execFile } from 'node:child_process';
import { cpus, loadavg, release, totalmem, type } from 'node:os';
import process from 'node:process';
import { promisify } from 'node:util';
import { findTestServer } from '@colonnade/test-support/servers';

const run = promisify(execFile);

export type MachineInfo = Readonly<Record<string, string>>;

/** Describes the conditions of a run: the hardware, its load and the software versions. */
export async function describeMachine(): Promise<MachineInfo> {
  const nats = await findTestServer('nats');
  const redis = await findTestServer('redis');
  const commit = await run('git', ['rev-parse', '--short', 'HEAD']).then(
    ({ stdout }) => stdout.trim(),
    () => 'unknown',
  );
  return {
    cpu: `${cpus().length} × ${cpus()[0]?.model.trim() ?? 'unknown'}`,
    memory: `${Math.round(totalmem() / 2 ** 30)} GiB`,
    system: `${type()} ${release()}`,
    'load at start': loadavg()
      .map((load) => load.toFixed(1))
      .join(' '),
    node: process.versions.node,
    openssl: process.versions.openssl,
    'nats-server': nats.version,
    'redis-server': redis.version,
    commit,
    date: new Date().toISOString(),
  };
}

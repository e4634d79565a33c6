// Lets simulated hosts and an operator begin in the past, without changing this machine's clock. Only nats-server,
// systemd and the times of files keep the real date, so everything issued in the past is simply old to them.
import { execFile } from 'node:child_process';
import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { tempDir } from '@colonnade/test-support/temp';
import type { SimulatedHost } from './hosts.ts';

/**
 * The date guard would take a jump for a wrong clock, and stop deleting by age. With this, the services see time pass
 * instead, so that whatever expires after months really goes.
 */
const PASS_TIME = `const startedAtMs = Date.now() - performance.now();
performance.now = () => Date.now() - startedAtMs;
`;

export type ShiftedDate = Awaited<ReturnType<typeof startShiftedDate>>;

export async function startShiftedDate(initialSecondsBehind: number) {
  const dir = await tempDir('date');
  const library = path.join(dir.path, 'shifted-date.so');
  const source = path.join(import.meta.dirname, 'shifted-date.c');
  await promisify(execFile)('gcc', ['-std=c23', '-Wall', '-O2', '-shared', '-fPIC', '-o', library, source]);
  const operatorFile = path.join(dir.path, 'seconds-behind');
  const files = [operatorFile];
  let secondsBehind = initialSecondsBehind;
  const encode = () => new BigInt64Array([BigInt(secondsBehind)]);
  await writeFile(operatorFile, encode());

  async function setSecondsBehind(seconds: number): Promise<void> {
    secondsBehind = seconds;
    // Processes have the file mapped, so it must never be truncated.
    await Promise.all(files.map((file) => writeFile(file, encode(), { flag: 'r+' })));
  }

  return {
    /** The variables for a command on this machine. */
    variables: [`LD_PRELOAD=${library}`, `SECONDS_BEHIND_FILE=${operatorFile}`],
    /** Shifts every program that starts on a booted host from now on, also after a reboot. */
    async addHost({ rootDir }: SimulatedHost): Promise<void> {
      const resolve = (name: string) => path.join(rootDir, 'etc', name);
      const dropIns = resolve('systemd/system/colonnade-.service.d');
      const write = (file: string, data: string | BigInt64Array) => writeFile(file, data, { mode: 0o644 });
      files.push(resolve('seconds-behind'));
      await mkdir(dropIns);
      await write(resolve('seconds-behind'), encode());
      await write(resolve('pass-time.cjs'), PASS_TIME);
      await write(
        `${dropIns}/date.conf`,
        '[Service]\nEnvironment=NODE_OPTIONS=--require=/etc/pass-time.cjs\n',
      );
      await copyFile(library, resolve('shifted-date.so'));
      await write(resolve('ld.so.preload'), '/etc/shifted-date.so\n');
    },
    setSecondsBehind,
    advance: (seconds: number) => setSecondsBehind(secondsBehind - seconds),
    [Symbol.asyncDispose]: () => dir[Symbol.asyncDispose](),
  };
}

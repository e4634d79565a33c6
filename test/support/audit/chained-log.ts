// Writes audit log files directly, for tests that need more records than NATS could deliver in time, or odd spellings.
import { hash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';

export type ChainEnd = { seq: number; head: string; journal: string };
export const CHAIN_BEGINNING: ChainEnd = { seq: 0, head: '0'.repeat(64), journal: '' };

const PREFIX_BYTES = 49;
let scratch = Buffer.alloc(0);

/** Computes the chain's next head as the README of `audit-log` defines it, without using that package. */
export function hashLine(head: string, kind: string, seq: bigint, timeNs: bigint, line: Buffer): string {
  const size = PREFIX_BYTES + line.length;
  if (scratch.length < size) scratch = Buffer.alloc(size);
  scratch.write(head, 0, 'hex');
  scratch.writeBigUInt64BE(seq, 32);
  scratch.writeBigUInt64BE(BigInt.asUintN(64, timeNs), 40);
  scratch[48] = kind.charCodeAt(0);
  scratch.set(line, PREFIX_BYTES);
  return hash('sha256', scratch.subarray(0, size), 'hex');
}

/**
 * Writes a log file and its journal.
 * @param lines undefined stands for a sequence number that has no line
 */
export async function writeChainedLog(
  file: string,
  lines: readonly (string | undefined)[],
  previous = CHAIN_BEGINNING,
): Promise<ChainEnd> {
  let { seq, head } = previous;
  const timeNs = BigInt(Date.now()) * 1_000_000n;
  const header = {
    format: 'colonnade-audit-chain/2',
    stream: 'made',
    seq,
    stored_at_ns: '0',
    head,
    inode: '',
  };
  const records = [JSON.stringify({ ...header, previous: previous.journal })];
  const log = Buffer.from(lines.map((line) => (line === undefined ? '' : `${line}\n`)).join(''));
  let end = 0;
  for (const line of lines) {
    seq += 1;
    if (line !== undefined) {
      const start = end;
      end = log.indexOf(0x0a, start) + 1;
      head = hashLine(head, 'e', BigInt(seq), timeNs, log.subarray(start, end - 1));
    }
    records.push(`${line === undefined ? 's' : 'e'} ${seq} ${timeNs} ${end} ${head}`);
  }
  await writeFile(file, log);
  await writeFile(`${file}.chain`, `${records.join('\n')}\n`);
  return { seq, head, journal: `${file}.chain` };
}

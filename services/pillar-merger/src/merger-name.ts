import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';

/** A name for this merger in Redis. Containers can share a host name and a pid, so it has a random part. */
export function createMergerName(): string {
  return `${hostname()}-${process.pid}-${randomBytes(4).toString('hex')}`;
}

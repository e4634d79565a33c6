import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { ColonnadeError } from '@colonnade/contracts';
import { holdPort } from './hold-port.ts';

/** Above the ports of MongoDB. Below the node ports of Kubernetes, and the ports that the system hands out. */
const [FIRST_PORT, LAST_PORT] = [28_100, 30_000];
const TRIES = 1000;
const HOST = '127.0.0.1';

/**
 * A TCP port of 127.0.0.1 for a server of this process. A port that the system picks could go to another process while
 * the server restarts. This one stays reserved: this process holds the UDP port of the same number until it ends.
 * @throws ColonnadeError `unavailable`: no port is free
 */
export async function freePort(): Promise<number> {
  for (let tries = 0; tries < TRIES; tries += 1) {
    const port = randomInt(FIRST_PORT, LAST_PORT);
    if ((await reserve(port)) && (await canListen(port))) return port;
  }
  throw new ColonnadeError('unavailable', `no port from ${FIRST_PORT} to ${LAST_PORT} is free`);
}

/** Keeps `freePort` of every process from taking a port. @returns false if it is reserved already */
export async function reserve(port: number): Promise<boolean> {
  const socket = createSocket('udp4').unref().bind(port, HOST);
  try {
    await once(socket, 'listening');
    return true;
  } catch {
    socket.close();
    return false;
  }
}

async function canListen(port: number): Promise<boolean> {
  try {
    await using _held = await holdPort(port);
    return true;
  } catch {
    return false;
  }
}

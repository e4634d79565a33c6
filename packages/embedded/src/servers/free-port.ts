import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { ColonnadeError } from '@colonnade/contracts';
import { holdPort } from './hold-port.ts';

// This range is above MongoDB's ports, and below both Kubernetes node ports and the system's ephemeral ports.
const FIRST_PORT = 28_100;
const LAST_PORT = 30_000;

const MAX_ATTEMPTS = 1000;
const HOST = '127.0.0.1';

/**
 * Finds a free TCP port on 127.0.0.1 for a server that this process runs. Another process could take an ephemeral port
 * while the server restarts, so this one is reserved by holding the UDP port with the same number until this process
 * exits.
 * @throws ColonnadeError `unavailable` if no port is free
 */
export async function findFreePort(): Promise<number> {
  for (let tries = 0; tries < MAX_ATTEMPTS; tries += 1) {
    const port = randomInt(FIRST_PORT, LAST_PORT);
    if ((await reservePort(port)) && (await canListen(port))) return port;
  }
  throw new ColonnadeError('unavailable', `no port from ${FIRST_PORT} to ${LAST_PORT} is free`);
}

/**
 * Prevents `findFreePort` from choosing this port in any process.
 * @returns false if the port is already reserved
 */
export async function reservePort(port: number): Promise<boolean> {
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

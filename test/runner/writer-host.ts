// A thread that is the writer of one SQLite store after another.
import { parentPort } from 'node:worker_threads';
import { serveWriter } from '../../packages/estate-store/src/sqlite/serve-writer.ts';

parentPort?.on('message', (args: Parameters<typeof serveWriter>) => serveWriter(...args));

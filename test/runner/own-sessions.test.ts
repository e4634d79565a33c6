import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';

const launcher = path.join(import.meta.dirname, 'node-in-own-session.sh');
/** Prints its own pid, its session, and the pid of a child that it leaves running. */
const PROGRAM = `
const child = require('node:child_process').spawn('sleep', ['120'], { stdio: 'ignore' });
child.unref();
const session = require('node:fs').readFileSync('/proc/self/stat', 'utf8').split(') ')[1].split(' ')[3];
console.log([process.pid, session, child.pid].join(' '));`;

test('a file runs as a session leader, and the processes that it leaves behind are killed', {
  skip: process.platform !== 'linux',
}, async () => {
  const env = { ...process.env, COLONNADE_TEST_NODE: process.execPath };
  const [pid, session, child] = execFileSync(launcher, ['-e', PROGRAM], { env, encoding: 'utf8' })
    .trim()
    .split(' ');
  assert.equal(session, pid);
  const readState = () => readFile(`/proc/${child}/stat`, 'utf8').catch(() => '');
  await waitFor('the child to end', async () => !/\(sleep\) [^Z]/u.test(await readState()));
});

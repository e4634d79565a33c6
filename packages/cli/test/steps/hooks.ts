import type { CliStep } from '../support.ts';

export const HOOK_NAME = '20-say';
const MINION_ARGS = ['--master', 'salt', '--minion', 'web-1'];

/**
 * Steps for hooks and generations. They need the master `salt` with the minion `web-1`, a hook, and two generations.
 */
export const HOOK_STEPS: readonly CliStep[] = [
  {
    command: 'hooks list',
    args: () => [],
    shows: /node-post-acceptance +no +20-say +10-example\.disabled, README\.md/,
    tells: /node-post-acceptance +no +20-say +-\n/,
    reads: true,
  },
  {
    command: 'hooks list',
    args: () => ['node-post-acceptance'],
    shows: /hook 20-say +warning after 30000 ms, killed after 9000 ms[\s\S]*RUDDER_NODE_ID +the minion's ID/,
    reads: true,
  },
  {
    command: 'hooks test',
    args: () => ['node-post-acceptance', ...MINION_ARGS],
    shows: /would run +20-say[\s\S]*RUDDER_NODE_HOSTNAME +web-1\.example\s+RUDDER_NODE_ID +web-1/,
    reads: true,
  },
  {
    command: 'hooks test',
    args: () => ['node-post-acceptance', '--set', 'RUDDER_NODE_ID=x'],
    shows: /missing for node-post-acceptance: RUDDER_NODE_HOSTNAME/,
    code: 7,
    reads: true,
    json: 'none',
  },
  {
    command: 'hooks run',
    args: () => ['node-post-acceptance', ...MINION_ARGS],
    shows: /status +warning[\s\S]*hook 20-say +warning, exit code 33, \d+ ms: hello web-1/,
  },
  {
    command: 'hooks run',
    args: () => ['node-post-acceptance', ...MINION_ARGS, '--set', 'RUDDER_AGENT_TYPE=refuse'],
    shows: /status +error[\s\S]*hook 20-say +error, exit code 3/,
    code: 8,
  },
  {
    command: 'hooks history',
    args: () => ['--event', 'node-post-acceptance', '--limit', '5'],
    shows:
      /node-post-acceptance +error +20-say \(error: exit code 3: hello web-1\) +\/hooks\/node-post-acceptance by bootstrap-admin/,
    reads: true,
  },
  { command: 'generation run', args: () => [], shows: /Requested a generation/ },
  {
    command: 'generation list',
    args: () => ['--limit', '500'],
    shows: /UPDATED[\s\S]*finished +1 +0/,
    reads: true,
  },
  {
    command: 'generation get',
    args: (context) => [context.kept.generation ?? ''],
    shows: /updated_count +1[\s\S]*updated +salt\/web-1/,
    tells: /updated +1 minion: salt\/web-1/,
    reads: true,
  },
  {
    command: 'minion diff',
    args: () => ['salt', 'web-2'],
    shows: /before since[\s\S]*db_password +added \(secret\)[\s\S]*motd +changed "one" -> "two"/,
    reads: true,
  },
];

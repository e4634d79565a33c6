import type { CliStep } from '@colonnade/test-support/cli/harness';

export const HOOK_NAME = '20-say';
const MINION_ARGS = ['--master', 'salt', '--minion', 'web-1'];

/**
 * Steps for hooks and generations. They need the master `salt` with the minion `web-1`, a hook, and two generations.
 */
export const HOOK_STEPS: readonly CliStep[] = [
  {
    command: 'hooks list',
    args: () => [],
    output: /node-post-acceptance +no +20-say +10-example\.disabled, README\.md/,
    terminalOutput: /node-post-acceptance +no +20-say +-\n/,
    readOnly: true,
  },
  {
    command: 'hooks list',
    args: () => ['node-post-acceptance'],
    output: /hook 20-say +warning after 30000 ms, killed after 9000 ms[\s\S]*RUDDER_NODE_ID +the minion's ID/,
    readOnly: true,
  },
  {
    command: 'hooks test',
    args: () => ['node-post-acceptance', ...MINION_ARGS],
    output: /would run +20-say[\s\S]*RUDDER_NODE_HOSTNAME +web-1\.example\s+RUDDER_NODE_ID +web-1/,
    readOnly: true,
  },
  {
    command: 'hooks test',
    args: () => ['node-post-acceptance', '--set', 'RUDDER_NODE_ID=x'],
    output: /missing for node-post-acceptance: RUDDER_NODE_HOSTNAME/,
    code: 7,
    readOnly: true,
    json: 'none',
  },
  {
    command: 'hooks run',
    args: () => ['node-post-acceptance', ...MINION_ARGS],
    output: /status +warning[\s\S]*hook 20-say +warning, exit code 33, \d+ ms: hello web-1/,
  },
  {
    command: 'hooks run',
    args: () => ['node-post-acceptance', ...MINION_ARGS, '--set', 'RUDDER_AGENT_TYPE=refuse'],
    output: /status +error[\s\S]*hook 20-say +error, exit code 3/,
    code: 8,
  },
  {
    command: 'hooks history',
    args: () => ['--event', 'node-post-acceptance', '--limit', '5'],
    output:
      /node-post-acceptance +error +20-say \(error: exit code 3: hello web-1\) +\/hooks\/node-post-acceptance by bootstrap-admin/,
    readOnly: true,
  },
  { command: 'generation run', args: () => [], output: /Requested a generation/ },
  {
    command: 'generation list',
    args: () => ['--limit', '500'],
    output: /UPDATED[\s\S]*finished +1 +0/,
    readOnly: true,
  },
  {
    command: 'generation get',
    args: (context) => [context.captured.generation ?? ''],
    output: /updated_count +1[\s\S]*updated +salt\/web-1/,
    terminalOutput: /updated +1 minion: salt\/web-1/,
    readOnly: true,
  },
  {
    command: 'minion diff',
    args: () => ['salt', 'web-2'],
    output: /before since[\s\S]*db_password +added \(secret\)[\s\S]*motd +changed "one" -> "two"/,
    readOnly: true,
  },
];

import type { CliStep, StepContext } from '@colonnade/test-support/cli/harness';

const YES = [{ expect: 'Type "yes"', send: 'yes\r' }];
const yesIfPiped = ({ mode }: StepContext) => (mode === 'pipe' ? ['--yes'] : []);
const SECRET = 'correct horse battery staple';
const NEXT_SECRET = 'another horse';

/** Steps that follow a pillar through versions, restores, renames, moves and deletion. */
export const HISTORY_STEPS: readonly CliStep[] = [
  {
    command: 'pillar create',
    args: (context) => [context.uniqueName('level'), '--root', '--value', '{"a":1,"b":1.0}'],
    output: /Created \w+-level/,
  },
  {
    command: 'pillar get',
    args: (context) => [context.uniqueName('level'), '--root'],
    output: /value/,
    readOnly: true,
    capture: { pid: 'pid', first: 'clock' },
  },
  {
    command: 'pillar set',
    args: (context) => [
      context.uniqueName('level'),
      '--root',
      '--value',
      '{"a":2,"b":1.0}',
      '--reason',
      'More load, 100%',
    ],
    output: /-level:a 1 -> 2 in base/,
  },
  {
    command: 'pillar get',
    args: (context) => [context.uniqueName('level'), '--root'],
    output: /\{"a":2,"b":1\.0\}/,
    readOnly: true,
    capture: { second: 'clock' },
  },
  {
    command: 'diff',
    args: (context) => [context.uniqueName('level'), '--root', '--from', context.captured.first ?? ''],
    output: /--- [\s\S]*\+\+\+ [\s\S]*- \/a: 1\n\+ \/a: 2\n/,
    readOnly: true,
  },
  {
    command: 'history',
    args: (context) => [context.captured.pid ?? '', '--clock', context.captured.first ?? ''],
    output: /op +create/,
    terminalOutput: /change +create/,
    readOnly: true,
  },
  {
    command: 'history',
    args: (context) => [context.captured.pid ?? ''],
    output: /update .* More load, 100%/,
    readOnly: true,
  },
  {
    command: 'explain',
    args: (context) => ['all-mover', '--master', 'salt', '--layers', '--name', context.uniqueName('level')],
    output: /reason: More load, 100%/,
    readOnly: true,
  },
  {
    command: 'minion history',
    args: () => ['salt', 'all-mover'],
    output: /WHAT[\s\S]* (?:known|first recorded) /,
    readOnly: true,
  },
  {
    command: 'explain',
    args: (context) => [
      'all-mover',
      '--master',
      'salt',
      '--at',
      context.captured.first ?? '',
      '--name',
      context.uniqueName('level'),
      '--layers',
    ],
    output:
      /clock \d+ \(tasks of \d+\)[\s\S]*-level:a +1 +base\n.*-level:b +1\.0 [\s\S]*base {2}\S+ clock \d+/,
    readOnly: true,
  },
  {
    command: 'changes',
    args: (context) => ['--since', context.captured.first ?? '', '--once'],
    output: / +CLOCK {2}KIND +WHAT\n +\d+ {2}scope +base\n/,
    readOnly: true,
    json: 'lines',
  },
  {
    command: 'pillar restore',
    args: (context) => [context.uniqueName('level'), '--root', '--clock', context.captured.first ?? ''],
    output: /Restored: \w+-level:a 2 -> 1 in base/,
  },
  {
    command: 'scope restore',
    args: (context) => [
      'base',
      '--at',
      context.captured.second ?? '',
      '--pid',
      context.captured.pid ?? '',
      '--dry-run',
    ],
    output: /update +\w+-level/,
    readOnly: true,
  },
  {
    command: 'scope restore',
    args: (context) => [
      'base',
      '--at',
      context.captured.second ?? '',
      '--pid',
      context.captured.pid ?? '',
      ...yesIfPiped(context),
    ],
    keystrokes: YES,
    output: /restored, clock \d+/,
  },
  {
    command: 'pillar undo',
    args: (context) => [context.uniqueName('level'), '--root', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /\+ \/a: 2[\s\S]*-level:a 2 -> 1/,
  },
  {
    command: 'pillar deleted',
    args: () => [],
    output: /NAME +DELETED/,
    terminalOutput: /Nothing found/,
    readOnly: true,
  },
  {
    command: 'pillar rename',
    args: (context) => [context.uniqueName('level'), context.uniqueName('renamed'), '--root'],
    output: /Renamed \w+-level to \w+-renamed in base/,
  },
  {
    command: 'pillar move',
    args: (context) => [context.uniqueName('renamed'), '--root', '--to-collection', 'shop'],
    output: /Moved \w+-renamed from base to shop/,
  },
  {
    command: 'pillar delete',
    args: (context) => [context.uniqueName('renamed'), '--collection', 'shop', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /./,
  },
  {
    command: 'pillar restore',
    args: (context) => [context.captured.pid ?? '', '--clock', context.captured.first ?? ''],
    output: /Restored \S+ = \{"a": 1, "b": 1\.0\}/,
  },
  {
    command: 'pillar purge',
    args: (context) => [context.captured.pid ?? '', ...yesIfPiped(context)],
    keystrokes: YES,
    output: /./,
  },
  {
    command: 'pillar create',
    args: (context) => [context.uniqueName('key'), '--root', '--secret'],
    stdin: SECRET,
    keystrokes: [
      { expect: 'Secret: ', send: `${SECRET}\r` },
      { expect: 'again: ', send: `${SECRET}\r` },
    ],
    output: /Created the secret \w+-key/,
  },
  {
    command: 'pillar replace',
    args: (context) => [context.uniqueName('key'), '--root'],
    stdin: NEXT_SECRET,
    keystrokes: [
      { expect: 'Secret: ', send: `${NEXT_SECRET}\r` },
      { expect: 'again: ', send: `${NEXT_SECRET}\r` },
    ],
    output: /-key \(secret replaced\) in base/,
  },
  {
    command: 'pillar reveal',
    args: (context) => [context.uniqueName('key'), '--root'],
    output: /^another horse\n?$/,
    readOnly: true,
  },
  {
    command: 'exposure',
    args: () => ['--minion', 'salt/all-mover'],
    output: /scope +colonnade pillar replace \w+-key --base/,
    readOnly: true,
  },
  {
    command: 'retention show',
    args: () => [],
    output: /keep_versions/,
    terminalOutput: /versions kept/,
    readOnly: true,
  },
  {
    command: 'retention run',
    args: (context) => yesIfPiped(context),
    keystrokes: YES,
    output: /Removed \d+ old version/,
  },
  {
    command: 'minion move',
    args: (context) => ['salt', context.uniqueName('mover'), 'west'],
    output: /from salt to west/,
  },
  {
    command: 'minion rename',
    args: (context) => [
      'west',
      context.uniqueName('mover'),
      context.uniqueName('renamed'),
      ...yesIfPiped(context),
    ],
    keystrokes: YES,
    output: /Renamed minion \w+-mover to \w+-renamed/,
  },
];

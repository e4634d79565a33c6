import type { CliStep, StepContext } from '../support.ts';

const YES = [{ expect: 'Type "yes"', send: 'yes\r' }];
const yesIfPiped = ({ mode }: StepContext) => (mode === 'pipe' ? ['--yes'] : []);
const SECRET = 'correct horse battery staple';
const NEXT_SECRET = 'another horse';

/** Steps that follow a pillar through versions, restores, renames, moves and deletion. */
export const HISTORY_STEPS: readonly CliStep[] = [
  {
    command: 'pillar create',
    args: (context) => [context.own('level'), '--root', '--value', '{"a":1,"b":1.0}'],
    shows: /Created \w+-level/,
  },
  {
    command: 'pillar get',
    args: (context) => [context.own('level'), '--root'],
    shows: /value/,
    reads: true,
    keep: { pid: 'pid', first: 'clock' },
  },
  {
    command: 'pillar set',
    args: (context) => [
      context.own('level'),
      '--root',
      '--value',
      '{"a":2,"b":1.0}',
      '--reason',
      'More load, 100%',
    ],
    shows: /-level:a 1 -> 2 in base/,
  },
  {
    command: 'pillar get',
    args: (context) => [context.own('level'), '--root'],
    shows: /\{"a":2,"b":1\.0\}/,
    reads: true,
    keep: { second: 'clock' },
  },
  {
    command: 'diff',
    args: (context) => [context.own('level'), '--root', '--from', context.kept.first ?? ''],
    shows: /--- [\s\S]*\+\+\+ [\s\S]*- \/a: 1\n\+ \/a: 2\n/,
    reads: true,
  },
  {
    command: 'history',
    args: (context) => [context.kept.pid ?? '', '--clock', context.kept.first ?? ''],
    shows: /op +create/,
    tells: /change +create/,
    reads: true,
  },
  {
    command: 'history',
    args: (context) => [context.kept.pid ?? ''],
    shows: /update .* More load, 100%/,
    reads: true,
  },
  {
    command: 'explain',
    args: (context) => ['all-mover', '--master', 'salt', '--layers', '--name', context.own('level')],
    shows: /reason: More load, 100%/,
    reads: true,
  },
  {
    command: 'minion history',
    args: () => ['salt', 'all-mover'],
    shows: /WHAT[\s\S]* (?:known|first recorded) /,
    reads: true,
  },
  {
    command: 'explain',
    args: (context) => [
      'all-mover',
      '--master',
      'salt',
      '--at',
      context.kept.first ?? '',
      '--name',
      context.own('level'),
      '--layers',
    ],
    shows:
      /clock \d+ \(tasks of \d+\)[\s\S]*-level:a +1 +base\n.*-level:b +1\.0 [\s\S]*base {2}\S+ clock \d+/,
    reads: true,
  },
  {
    command: 'changes',
    args: (context) => ['--since', context.kept.first ?? '', '--once'],
    shows: / +CLOCK {2}KIND +WHAT\n +\d+ {2}scope +base\n/,
    reads: true,
    json: 'lines',
  },
  {
    command: 'pillar restore',
    args: (context) => [context.own('level'), '--root', '--clock', context.kept.first ?? ''],
    shows: /Restored: \w+-level:a 2 -> 1 in base/,
  },
  {
    command: 'scope restore',
    args: (context) => [
      'base',
      '--at',
      context.kept.second ?? '',
      '--pid',
      context.kept.pid ?? '',
      '--dry-run',
    ],
    shows: /update +\w+-level/,
    reads: true,
  },
  {
    command: 'scope restore',
    args: (context) => [
      'base',
      '--at',
      context.kept.second ?? '',
      '--pid',
      context.kept.pid ?? '',
      ...yesIfPiped(context),
    ],
    types: YES,
    shows: /restored, clock \d+/,
  },
  {
    command: 'pillar undo',
    args: (context) => [context.own('level'), '--root', ...yesIfPiped(context)],
    types: YES,
    shows: /\+ \/a: 2[\s\S]*-level:a 2 -> 1/,
  },
  { command: 'pillar deleted', args: () => [], shows: /NAME +DELETED/, tells: /Nothing found/, reads: true },
  {
    command: 'pillar rename',
    args: (context) => [context.own('level'), context.own('renamed'), '--root'],
    shows: /Renamed \w+-level to \w+-renamed in base/,
  },
  {
    command: 'pillar move',
    args: (context) => [context.own('renamed'), '--root', '--to-collection', 'shop'],
    shows: /Moved \w+-renamed from base to shop/,
  },
  {
    command: 'pillar delete',
    args: (context) => [context.own('renamed'), '--collection', 'shop', ...yesIfPiped(context)],
    types: YES,
    shows: /./,
  },
  {
    command: 'pillar restore',
    args: (context) => [context.kept.pid ?? '', '--clock', context.kept.first ?? ''],
    shows: /Restored \S+ = \{"a": 1, "b": 1\.0\}/,
  },
  {
    command: 'pillar purge',
    args: (context) => [context.kept.pid ?? '', ...yesIfPiped(context)],
    types: YES,
    shows: /./,
  },
  {
    command: 'pillar create',
    args: (context) => [context.own('key'), '--root', '--secret'],
    stdin: SECRET,
    types: [
      { expect: 'Secret: ', send: `${SECRET}\r` },
      { expect: 'again: ', send: `${SECRET}\r` },
    ],
    shows: /Created the secret \w+-key/,
  },
  {
    command: 'pillar replace',
    args: (context) => [context.own('key'), '--root'],
    stdin: NEXT_SECRET,
    types: [
      { expect: 'Secret: ', send: `${NEXT_SECRET}\r` },
      { expect: 'again: ', send: `${NEXT_SECRET}\r` },
    ],
    shows: /-key \(secret replaced\) in base/,
  },
  {
    command: 'pillar reveal',
    args: (context) => [context.own('key'), '--root'],
    shows: /^another horse\n?$/,
    reads: true,
  },
  {
    command: 'exposure',
    args: () => ['--minion', 'salt/all-mover'],
    shows: /scope +colonnade pillar replace \w+-key --base/,
    reads: true,
  },
  { command: 'retention show', args: () => [], shows: /keep_versions/, tells: /versions kept/, reads: true },
  {
    command: 'retention run',
    args: (context) => yesIfPiped(context),
    types: YES,
    shows: /Removed \d+ old version/,
  },
  {
    command: 'minion move',
    args: (context) => ['salt', context.own('mover'), 'west'],
    shows: /from salt to west/,
  },
  {
    command: 'minion rename',
    args: (context) => ['west', context.own('mover'), context.own('renamed'), ...yesIfPiped(context)],
    types: YES,
    shows: /Renamed minion \w+-mover to \w+-renamed/,
  },
];

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  byteCount,
  commaSeparated,
  hostAndPort,
  milliseconds,
  networkAddress,
  oneOf,
  plainText,
  positiveNumber,
  type SettingParser,
  urlWithProtocol,
  wholeNumber,
  withValidation,
} from './setting-parsers.ts';

const parseShortText = withValidation(
  plainText,
  (text) => text.length < 3,
  'is too long; set two characters',
);

const cases: readonly [
  what: string,
  parse: SettingParser<unknown>,
  good: [string, unknown][],
  bad: [string, RegExp][],
][] = [
  [
    'a whole number',
    wholeNumber({ min: 1, max: 64 }),
    [
      ['1', 1],
      ['64', 64],
    ],
    [
      ['0', /^is too small; set a whole number from 1 to 64$/u],
      ['65', /^is too large; set/u],
      ['1e1', /^is not a whole number; set/u],
    ],
  ],
  [
    'a duration',
    milliseconds({ min: 100 }),
    [['86400000', 86_400_000]],
    [['99', /of milliseconds from 100 to 86400000$/u]],
  ],
  [
    'bytes',
    byteCount(),
    [['9007199254740991', Number.MAX_SAFE_INTEGER]],
    [['9007199254740992', /too large/u]],
  ],
  [
    'a rate',
    positiveNumber,
    [['0.5', 0.5]],
    [
      ['0.000', /greater than 0/u],
      ['-1', /greater than 0/u],
    ],
  ],
  ['a choice', oneOf(['on', 'off']), [['on', 'on']], [['ON', /set on, or off$/u]]],
  [
    'a URL',
    urlWithProtocol('redis:', 'rediss:'),
    [['redis://h:1', 'redis://h:1']],
    [['http://h', /redis:\/\/ or rediss:\/\/$/u]],
  ],
  [
    'a network',
    networkAddress,
    [
      ['10.0.0.0/8', '10.0.0.0/8'],
      ['::1', '::1'],
    ],
    [
      ['10.0.0.0/33', /10\.0\.0\.0\/24$/u],
      ['10.0.0.0/8/9', /not an address/u],
      ['localhost', /not an address/u],
      ['', /not an address/u],
    ],
  ],
  [
    'a server',
    hostAndPort,
    [['a.b:1', { host: 'a.b', port: 1 }]],
    [
      ['a', /host:port$/u],
      ['a:65536', /too large/u],
    ],
  ],
  [
    'a rule on top',
    parseShortText,
    [['ab', 'ab']],
    [
      ['abc', /two characters/u],
      ['\n', /control character/u],
    ],
  ],
  [
    'a list',
    commaSeparated(wholeNumber(), { min: 1 }),
    [
      ['1', [1]],
      [' 1,, 2 ,', [1, 2]],
    ],
    [
      [',', /at least 1/u],
      ['1,x', /whole number/u],
    ],
  ],
];

for (const [label, parse, good, bad] of cases) {
  test(`parses ${label}, and explains errors without echoing the value`, () => {
    for (const [text, value] of good) assert.deepEqual(parse(text), value, text);
    for (const [text, message] of bad) assert.throws(() => parse(text), { message }, text);
  });
}

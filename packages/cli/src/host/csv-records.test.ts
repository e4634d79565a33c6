import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatCsvLine } from '../terminal/csv.ts';
import { parseCsvRecords } from './csv-records.ts';

const parseValues = (text: string) => parseCsvRecords(text).records.map(({ record }) => record.value);

test('ignores separators, line endings, title rows, empty rows and header case', () => {
  for (const text of [
    'target,name,value\nroot,a,80\nBase,b,"x,y"',
    '```csv\ntarget, name, value\nroot, a, 80\nroot, b, "x,y"\n```',
    'Our pillars\r\n\r\n Name ;TARGET;Value;\r\na;root;80;\r\n;;;\r\nb;Root;x,y;\r\n',
    'target\tname\tvalue\tcomment\rroot\ta\t80\tthe port\rroot\tb\tx,y',
  ])
    assert.deepEqual(parseValues(text), [80n, 'x,y'], text);
});

test('a formula is exported with an apostrophe and imported as the same string', () => {
  const texts = ['=1+1', '@SUM(A1)', '+49 30', '-x', "'=quoted", "'plain", 'two\n"lines"'];
  assert.equal(formatCsvLine(['=1+1', '-5', '-']), "'=1+1,-5,");
  const rows = texts.map((text) => formatCsvLine(['root', 'a', text]));
  assert.deepEqual(parseValues(['target,name,value', ...rows].join('\n')), texts);
});

test('an ambiguous value is refused with its line number, unless its type is given', () => {
  for (const cell of ['1.10', '1,5', 'TRUE', '', '#REF!', ' x', '[1', '1E+11', '−5', '(5)', '5-', '５']) {
    const { problems } = parseCsvRecords(`target;name;value\n\nroot;a;${cell}`);
    assert.deepEqual(
      problems.map(({ line }) => line),
      [3],
      cell,
    );
    assert.deepEqual(parseValues(`target;name;value;type\nroot;a;${cell};text`), [cell]);
  }
});

test('a secret is a string, a masked one is skipped, and a typo cannot make it plain', () => {
  assert.deepEqual(parseValues('target,name,value,secret\nroot,a,1234,Yes\nroot,b,*******,yes'), ['1234']);
  assert.throws(() => parseValues('target,name,value,secrte\nroot,a,b,yes'), /did you mean "secret"/u);
  assert.equal(parseCsvRecords('target,name,value,secret\nroot,a,b,ja\nroot,a,b,,yes').problems.length, 2);
});

test('a row that says nothing about secrecy does not ask to make a secret plain', () => {
  const parseSecrecy = (text: string) => parseCsvRecords(text).records.map(({ record }) => record.is_secret);
  assert.deepEqual(parseSecrecy('target,name,value\nroot,a,b'), [undefined]);
  assert.deepEqual(parseSecrecy('target,name,value,secret\nroot,a,b,\nroot,c,d,no'), [undefined, false]);
});

test('warns about a number that may be a spreadsheet date', () => {
  const rows = ['target,name,value,type', 'root,renewal,46380,', 'root,port,46380,', 'root,a,46380,json'];
  assert.deepEqual(
    parseCsvRecords(rows.join('\n')).notes.map(({ line }) => line),
    [2],
  );
});

test('line breaks inside a cell are kept and count toward line numbers', () => {
  const text = 'target,name,value,secret\r\nroot,a,"x\r\ny\r\n",yes\r\nroot,b,,\r\n';
  assert.deepEqual(parseValues(text), ['x\r\ny\r\n']);
  assert.equal(parseCsvRecords(text).problems[0]?.line, 5);
});

test('a name from `pillar list` keeps its space, and a cell that is not read as written gets a warning', () => {
  const { records, notes } = parseCsvRecords(
    'pid,target,name,value\np1,root,pad ,1\n,root,b ,1\n,root,c,[1.10]',
  );
  assert.deepEqual(
    records.map(({ record }) => record.name),
    ['pad ', 'b', 'c'],
  );
  assert.deepEqual(
    notes.map(({ line }) => line),
    [3, 4],
  );
});

test('a secret that loses its apostrophe gets a warning', () => {
  const text = "target,name,value,secret\nroot,a,'-Xy9,yes\nroot,b,'-Xy9,no\nroot,c,'Xy9,yes";
  assert.deepEqual(parseValues(text), ['-Xy9', '-Xy9', "'Xy9"]);
  assert.deepEqual(
    parseCsvRecords(text).notes.map(({ line }) => line),
    [2],
  );
});

test('a cell with !secret is refused unless it is secret or text, and other markers get a warning', () => {
  const parseRow = (row: string) => parseCsvRecords(`target;name;value;secret;type\nroot;smtp;${row}`);
  for (const cell of ['!secret hunter2', 'password: !secret hunter2']) {
    const { records, problems } = parseRow(cell);
    assert.deepEqual(records, []);
    assert.match(problems[0]?.reason ?? '', /would stay readable.*"secret" column/u);
    assert.doesNotMatch(JSON.stringify(problems), /hunter2/u);
  }
  for (const row of ['!secret hunter2;;text', 'Hello!'])
    assert.deepEqual([parseRow(row).problems, parseRow(row).notes], [[], []]);
  for (const row of ['!ref db:host', '!secret hunter2;yes']) {
    assert.equal(parseRow(row).records.length, 1);
    assert.match(parseRow(row).notes[0]?.reason ?? '', /^warning: .* is stored as text/u);
  }
});

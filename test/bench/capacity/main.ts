// Writes the tables in docs/operate/capacity.md from the figures that `npm run bench` saved. Usage: node main.ts [FILE]
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { renderCapacity } from './tables.ts';

const root = path.join(import.meta.dirname, '../../..');
const page = path.join(root, 'docs/operate/capacity.md');

try {
  const savedResults = readFileSync(process.argv[2] ?? path.join(root, '.colonnade/bench.json'), 'utf8');
  const tables = `${renderCapacity(JSON.parse(savedResults))}\n`;
  writeFileSync(
    page,
    readFileSync(page, 'utf8').replace(/(?<=<!-- figures -->\n).*(?=<!-- \/figures -->)/su, tables),
  );
  process.stdout.write(tables);
} catch (error) {
  process.stderr.write(`${(error as Error).message}. Run "npm run bench -- storm capacity width" first.\n`);
  process.exitCode = 1;
}

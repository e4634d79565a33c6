import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { FLOWS } from '@colonnade/contracts';

const root = path.join(import.meta.dirname, '../..');
const sources = globSync('{services,packages}/*/src/**/*.ts', { cwd: root })
  .filter((file) => !file.endsWith('.test.ts') && !file.includes('node_modules'))
  .map((file) => ({ file, text: readFileSync(path.join(root, file), 'utf8') }));

const LOSS = /drop|lost|discard|gaps?\b|unstorable/iu;
/** Counters that sound like a loss, and why `health` has no reason to report them. */
const HARMLESS: Readonly<Record<string, string>> = {
  api_events_terminated_total: 'the subscriber asked for it, as with an acknowledgment',
  flow_dropped_total: 'it is fed by the flows',
  hook_output_dropped_bytes_total: "a hook's output is cut at a documented limit",
  merger_estate_cleared_total: 'a cache is refilled from the store',
};

/** Returns the counters of losses that are ever increased without a nearby call of a flow's `recordDrops`. */
function findUnreportedLosses(text: string): string[] {
  const counters = text.matchAll(/const (\w+) = metrics\.counter\(\s*'(\w+)',\s*(['"].*?['"]),/gsu);
  return [...counters].flatMap(([, variable, name = '', help]) => {
    if (!LOSS.test(`${name} ${help}`) || name in HARMLESS) return [];
    // Each function of a service's telemetry starts at this indentation.
    const callers = text.split(/^ {4}(?=\w+[(:])/mu).filter((body) => body.includes(`${variable}.inc(`));
    return callers.some((body) => /\.recordDrops\(/u.test(body)) ? [] : [name];
  });
}

test('every counter of drops has a flow', () => {
  const counter =
    "  const gone = metrics.counter('x_lost_total', 'Lost.', []);\n    lose() {\n      gone.inc();\n";
  assert.deepEqual(findUnreportedLosses(counter), ['x_lost_total']);
  assert.deepEqual(findUnreportedLosses(`${counter}      flow.recordDrops(1, 'why');\n`), []);
  assert.deepEqual(
    sources.flatMap(({ text }) => findUnreportedLosses(text)),
    [],
  );
});

test('every service gives its flows to its bus and its jobs, so that no consumer or job lacks one', () => {
  const services = sources.filter(({ file }) => file.startsWith('services/'));
  const calls = services.flatMap(({ file, text }) =>
    [...text.matchAll(/\b(?:connectService|connectBus|startJobs)\(/gu)].map(({ index }) => ({
      file,
      call: extractCall(text, index),
    })),
  );
  assert.ok(calls.length >= 12);
  assert.deepEqual(
    calls.filter(({ call }) => !/,\s*(?:metrics|flows|keyMetrics|(?:deps\.)?telemetry),?\s*\)$/u.test(call)),
    [],
  );
});

test('every flow is fed by something', () => {
  const isFed = (name: string) =>
    sources.some(({ text }) => new RegExp(`(?:flow\\(|name: )'${name}'`, 'u').test(text));
  assert.deepEqual(
    Object.keys(FLOWS).filter((name) => !isFed(name)),
    [],
  );
});

/** Returns the call that starts at `index`, up to its closing parenthesis. */
function extractCall(text: string, index: number): string {
  let depth = 0;
  for (let position = text.indexOf('(', index); position < text.length; position++) {
    if (text[position] === '(') depth += 1;
    if (text[position] === ')' && --depth === 0) return text.slice(index, position + 1);
  }
  return text.slice(index);
}

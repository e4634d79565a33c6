import type { TestEvent } from 'node:test/reporters';
import { inspect } from 'node:util';

/** The result of one test. Its name starts with those of the suites and tests around it. */
export type TestResult = { name: string; error?: string; skip?: string | boolean };

/** A reporter for node:test that writes one `TestResult` per line. */
// biome-ignore lint/style/noDefaultExport: node:test loads a reporter's default export
export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const names: string[] = [];
  for await (const { type, data } of events) {
    if (type === 'test:start') names[data.nesting] = data.name;
    if (type !== 'test:pass' && type !== 'test:fail') continue;
    const name = [...names.slice(0, data.nesting), data.name].join(' > ');
    const failure = type === 'test:fail' ? data.details.error : undefined;
    // Subtests report their own failures. Their parent still counts as a test that ran.
    const isInherited = failure && 'failureType' in failure && failure.failureType === 'subtestsFailed';
    const error = isInherited ? undefined : failure;
    if (data.details.type === 'suite' && !error && !data.skip) continue;
    yield `${JSON.stringify({ name, skip: data.skip, error: error && formatError(error.cause ?? error) })}\n`;
  }
}

/** Includes the causes, because a property test wraps the assertion that failed. */
function formatError(error: unknown): string {
  if (!(error instanceof Error)) return inspect(error);
  return error.cause === undefined ? `${error.stack}` : `${error.stack}\n${formatError(error.cause)}`;
}

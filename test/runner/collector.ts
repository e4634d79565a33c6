import type { EventData } from 'node:test';
import type { FileResult, SkippedTest, TestFailure } from './tally.ts';

/** The node:test events that say what became of a test. */
export type TestEvent =
  | { type: 'test:dequeue'; data: EventData.TestDequeue }
  | { type: 'test:start'; data: EventData.TestStart }
  | { type: 'test:pass'; data: EventData.TestPass }
  | { type: 'test:fail'; data: EventData.TestFail };

export const WHOLE_FILE = 'the file';

export type ResultCollector = {
  record(event: TestEvent): void;
  /** The name of the last test that began. */
  getLastTest(): string | undefined;
  getResult(): Pick<FileResult, 'passed' | 'failures' | 'skips'>;
};

/** Counts the tests of one file. In a shared process, they are wrapped in suites that are named after the file. */
export function createResultCollector(file: string): ResultCollector {
  const failures: TestFailure[] = [];
  const skips: SkippedTest[] = [];
  const names: string[] = [];
  let passed = 0;
  let lastTest: string | undefined;
  const getFullName = ({ name, nesting }: TestEvent['data']) =>
    [...names.slice(0, nesting), name].filter((segment) => segment !== file).join(' > ') || WHOLE_FILE;
  const recordPass = (data: EventData.TestPass) => {
    // A skipped suite reports nothing about its tests, so count the suite itself.
    if (data.name === file || (data.details.type === 'suite' && data.skip === undefined)) return;
    if (data.skip === undefined && data.todo === undefined) passed += 1;
    else skips.push({ name: getFullName(data), reason: String(data.skip ?? `to do ${data.todo}`) });
  };
  return {
    record({ type, data }) {
      if (type === 'test:dequeue' && data.name !== file) lastTest = data.name;
      if (type === 'test:start') names[data.nesting] = data.name;
      if (type === 'test:pass') recordPass(data);
      if (type === 'test:fail' && isOwnFailure(data))
        failures.push({ name: getFullName(data), error: data.details.error });
    },
    getLastTest: () => lastTest,
    getResult: () => ({ passed, failures, skips }),
  };
}

/** A suite or test that only contains a failed test is not counted again. */
export function isOwnFailure({ details: { error } }: EventData.TestFail): boolean {
  return !(error instanceof Error && 'failureType' in error && error.failureType === 'subtestsFailed');
}

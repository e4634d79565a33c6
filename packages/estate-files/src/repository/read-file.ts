import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import {
  asOutlineYaml,
  createKeyFinder,
  describeRespelling,
  readTyped,
  ValueError,
  type ValueObject,
} from '@colonnade/value';
import type { Note, Problem } from '../problem.ts';
import { hasKeys } from '../read-sls.ts';

export const BYTE_ORDER_MARK = '\ufeff';
const CONFLICT_MARKER = /^(?:<{7}|>{7})(?: |\r?$)/u;

export type ReadFile = {
  file: string;
  content: ValueObject;
  /** Returns the line of the key at `path`, or of its nearest ancestor. */
  lineOf(path: readonly string[]): number | undefined;
};

export type Findings = { problems: Problem[]; notes: Note[] };

/** Returns undefined after adding a problem if the file is invalid. Problems and notes never quote a value. */
export function readFile(file: string, rawText: string, { problems, notes }: Findings): ReadFile | undefined {
  const text = rawText.startsWith(BYTE_ORDER_MARK) ? rawText.slice(1) : rawText;
  const addProblem = (line: number | undefined, reason: string) => void problems.push({ file, line, reason });
  const markerIndex = text.split('\n').findIndex((line) => CONFLICT_MARKER.test(line));
  if (markerIndex >= 0)
    return addProblem(markerIndex + 1, 'found a git conflict marker; finish the merge first');
  try {
    const { value, respellings, isEmpty } = readTyped(text, asOutlineYaml, { maxDepth: LIMITS.messageDepth });
    // A crashed editor can leave an empty file, which must not delete the file's pillars.
    if (isEmpty)
      return addProblem(
        undefined,
        'it is empty; write "pillars: {}" if that is intended, or delete the file',
      );
    if (!hasKeys(value)) return addProblem(1, 'it must be a mapping, such as "pillars: {}"');
    for (const respelling of respellings)
      notes.push({
        file,
        line: respelling.line,
        reason: `warning: ${describeRespelling(respelling, 'perhaps')}`,
        respelling,
      });
    return { file, content: value, lineOf: createLineFinder(text) };
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return addProblem(error.line, error.message.replace(/ \(line \d+, (column \d+)\)$/u, ' ($1)'));
  }
}

/** Line numbers are needed only for messages, so the second parse is deferred until one is requested. */
function createLineFinder(text: string): ReadFile['lineOf'] {
  let find: ReturnType<typeof createKeyFinder> | undefined;
  const findLine: ReadFile['lineOf'] = (path) => {
    find ??= createKeyFinder(text);
    return path.length === 0 ? undefined : (find(path) ?? findLine(path.slice(0, -1)));
  };
  return findLine;
}

/**
 * Runs a check on part of a file. If the check fails, adds a problem and returns undefined.
 * @param path the key to report; defaults to the field named in the error
 */
export function checked<T>(
  { file, lineOf }: ReadFile,
  problems: Problem[],
  check: () => T,
  path?: readonly string[],
): T | undefined {
  try {
    return check();
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    problems.push({ file, line: lineOf(path ?? error.field?.split('.') ?? []), reason: error.message });
    return undefined;
  }
}

import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import {
  asOutlineYaml,
  createKeyLineFinder,
  describeNormalizedScalar,
  parseUserInput,
  ValueError,
  type ValueObject,
} from '@colonnade/value';
import type { FileProblem, FileWarning } from '../problem.ts';
import { isPlainMapping } from '../read-sls.ts';

const CONFLICT_MARKER = /^(?:<{7}|>{7})(?: |\r?$)/u;

export type ParsedFile = {
  file: string;
  content: ValueObject;
  /** Returns the line of the key at `path`, or of its nearest ancestor. */
  findLine(path: readonly string[]): number | undefined;
};

export type FileFindings = { problems: FileProblem[]; notes: FileWarning[] };

/** Returns undefined after adding a problem if the file is invalid. Problems and notes never quote a value. */
export function parseEstateFile(
  file: string,
  text: string,
  { problems, notes }: FileFindings,
): ParsedFile | undefined {
  const addProblem = (line: number | undefined, reason: string) => void problems.push({ file, line, reason });
  const markerIndex = text.split('\n').findIndex((line) => CONFLICT_MARKER.test(line));
  if (markerIndex >= 0)
    return addProblem(markerIndex + 1, 'found a git conflict marker; finish the merge first');
  try {
    const { value, respellings, isEmpty } = parseUserInput(text, asOutlineYaml, {
      maxDepth: LIMITS.messageDepth,
    });
    // A crashed editor can leave an empty file, which must not delete the file's pillars.
    if (isEmpty)
      return addProblem(
        undefined,
        'it is empty; write "pillars: {}" if that is intended, or delete the file',
      );
    if (!isPlainMapping(value)) return addProblem(1, 'it must be a mapping, such as "pillars: {}"');
    for (const respelling of respellings)
      notes.push({
        file,
        line: respelling.line,
        reason: `warning: ${describeNormalizedScalar(respelling, 'perhaps')}`,
        respelling,
      });
    return { file, content: value, findLine: createLineFinder(text) };
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return addProblem(error.line, error.message.replace(/ \(line \d+, (column \d+)\)$/u, ' ($1)'));
  }
}

/** Line numbers are needed only for messages, so the second parse is deferred until one is requested. */
function createLineFinder(text: string): ParsedFile['findLine'] {
  let find: ReturnType<typeof createKeyLineFinder> | undefined;
  const findLine: ParsedFile['findLine'] = (path) => {
    find ??= createKeyLineFinder(text);
    return path.length === 0 ? undefined : (find(path) ?? findLine(path.slice(0, -1)));
  };
  return findLine;
}

/**
 * Runs a check on part of a file. If the check fails, adds a problem and returns undefined.
 * @param path the key to report; defaults to the field named in the error
 */
export function runFileCheck<T>(
  { file, findLine }: ParsedFile,
  problems: FileProblem[],
  check: () => T,
  path?: readonly string[],
): T | undefined {
  try {
    return check();
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    problems.push({ file, line: findLine(path ?? error.field?.split('.') ?? []), reason: error.message });
    return undefined;
  }
}

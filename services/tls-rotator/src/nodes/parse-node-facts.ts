import { ColonnadeError } from '@colonnade/contracts';
import {
  checkManifestReadsFile,
  checkProcessReadsFile,
  getCommandLine,
  isSamePod,
  type Pod,
  parsePod,
} from '../rules/manifest.ts';
import { type ApiServerProcess, type NodeFacts, parseJournal } from '../rules/node-facts.ts';

/**
 * Parses the output of the helper's `look` verb.
 * @param file the path of the CA file on the node
 * @returns the facts, and the API server's command line
 * @throws ColonnadeError `unprocessable` if the output is incomplete
 */
export function parseNodeFacts(text: string, file: string): NodeFacts & { words: readonly string[] } {
  const lines = text.trimEnd().split('\n');
  const findRows = (keyword: string) =>
    lines.map((line) => line.split(' ')).flatMap(([first, ...rest]) => (first === keyword ? [rest] : []));
  const findRow = (keyword: string) => findRows(keyword)[0];
  const manifest = findRow('manifest');
  const ca = findRow('ca');
  const journal = findRow('journal');
  const savedLog = findRow('saved-log');
  if (lines.at(-1) !== 'end' || manifest === undefined)
    throw new ColonnadeError('unprocessable', 'the node was inspected, but its output is incomplete');
  const pod = parsePod(decodeBase64(manifest[2]));
  const servers = findRows('process').map((fields) => parseProcess(fields, file, pod));
  const server = servers.find(({ process }) => process.unread === undefined) ?? servers[0];
  return {
    ca: ca && { hash: ca[0] ?? '', ageMs: parseAge(ca[1]) },
    keyHash: findRow('key')?.[0],
    manifest: { where: manifest[0] as NodeFacts['manifest']['where'], ageMs: parseAge(manifest[1]) },
    unread: checkManifestReadsFile(file, pod),
    rivals: findRows('neighbor')
      .filter(([, content]) => isSamePod(pod, parsePod(decodeBase64(content))))
      .map(([path]) => decodeBase64(path)),
    processes: servers.map(({ process }) => process),
    words: server?.args ?? getCommandLine(pod),
    logs: findRows('log').map(([path, age]) => ({ path: decodeBase64(path), ageMs: parseAge(age) })),
    savedLog: savedLog && decodeBase64(savedLog[0]),
    armed: lines.includes('armed'),
    journal: journal && parseJournal(decodeBase64(journal[0])),
    journalAgeMs: journal && parseAge(journal[1]),
    lastJournal: parseJournal(decodeBase64(findRow('last-journal')?.[0])),
    ...(lines.includes('no-timer') ? { lacksTimer: true } : {}),
  };
}

function parseProcess(
  [id = '', age, commandLine, sameFile]: readonly string[],
  file: string,
  pod: Pod | undefined,
): { process: ApiServerProcess; args: readonly string[] } {
  const args = decodeBase64(commandLine).split('\n');
  const unread = sameFile === 'same-file' ? undefined : checkProcessReadsFile(file, args, pod);
  return { process: { id, ageMs: parseAge(age), unread }, args };
}

function decodeBase64(base64 = ''): string {
  return Buffer.from(base64, 'base64').toString('utf8');
}

/**
 * @throws ColonnadeError `unprocessable` if the age is invalid, because every decision about a node depends on these
 * ages
 */
function parseAge(text = ''): number {
  if (/^-?\d{1,13}$/u.test(text)) return Number(text);
  throw new ColonnadeError(
    'unprocessable',
    'the node reported an impossible age: check its clock and its date and stat commands',
  );
}

import { ColonnadeError } from '@colonnade/contracts';
import {
  isSamePod,
  type Pod,
  readPod,
  whyManifestIgnores,
  whyProcessIgnores,
  wordsOf,
} from '../rules/manifest.ts';
import { type NodeFacts, type NodeProcess, parseJournal } from '../rules/node-facts.ts';

/**
 * Parses the output of the helper's `look` verb.
 * @param file the path of the CA file on the node
 * @returns the facts, and the API server's command line
 * @throws ColonnadeError `unprocessable` if the output is incomplete
 */
export function parseLook(text: string, file: string): NodeFacts & { words: readonly string[] } {
  const lines = text.trimEnd().split('\n');
  const all = (word: string) =>
    lines.map((line) => line.split(' ')).flatMap(([first, ...rest]) => (first === word ? [rest] : []));
  const one = (word: string) => all(word)[0];
  const [manifest, ca, journal, savedLog] = ['manifest', 'ca', 'journal', 'saved-log'].map(one);
  if (lines.at(-1) !== 'end' || manifest === undefined)
    throw new ColonnadeError('unprocessable', 'the node was inspected, but its output is incomplete');
  const pod = readPod(decode(manifest[2]));
  const servers = all('process').map((fields) => readProcess(fields, file, pod));
  const server = servers.find(({ process }) => process.unread === undefined) ?? servers[0];
  return {
    ca: ca && { hash: ca[0] ?? '', ageMs: readAge(ca[1]) },
    keyHash: one('key')?.[0],
    manifest: { where: manifest[0] as NodeFacts['manifest']['where'], ageMs: readAge(manifest[1]) },
    unread: whyManifestIgnores(file, pod),
    rivals: all('neighbor')
      .filter(([, content]) => isSamePod(pod, readPod(decode(content))))
      .map(([path]) => decode(path)),
    processes: servers.map(({ process }) => process),
    words: server?.words ?? wordsOf(pod),
    logs: all('log').map(([path, age]) => ({ path: decode(path), ageMs: readAge(age) })),
    savedLog: savedLog && decode(savedLog[0]),
    armed: lines.includes('armed'),
    journal: journal && parseJournal(decode(journal[0])),
    journalAgeMs: journal && readAge(journal[1]),
    lastJournal: parseJournal(decode(one('last-journal')?.[0])),
    ...(lines.includes('no-timer') ? { lacksTimer: true } : {}),
  };
}

function readProcess(
  [id = '', age, commandLine, sameFile]: readonly string[],
  file: string,
  pod: Pod | undefined,
): { process: NodeProcess; words: readonly string[] } {
  const words = decode(commandLine).split('\n');
  const unread = sameFile === 'same-file' ? undefined : whyProcessIgnores(file, words, pod);
  return { process: { id, ageMs: readAge(age), unread }, words };
}

function decode(base64 = ''): string {
  return Buffer.from(base64, 'base64').toString('utf8');
}

/**
 * @throws ColonnadeError `unprocessable` if the age is invalid, because every decision about a node depends on these
 * ages
 */
function readAge(text = ''): number {
  if (/^-?\d{1,13}$/u.test(text)) return Number(text);
  throw new ColonnadeError(
    'unprocessable',
    'the node reported an impossible age: check its clock and its date and stat commands',
  );
}

import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { PassThrough } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import { parseValue, stringifyCanonical } from '@colonnade/value';
import { loadCommands } from '../src/index.ts';
import { runCommandWithHints } from '../src/run-command.ts';
import { createSession } from '../src/session.ts';
import { parseCommandLine } from '../src/terminal/command-line.ts';
import type { Output } from '../src/terminal/output.ts';
import { createTable } from '../src/terminal/table.ts';

const COMMANDS = await loadCommands();

/** Stub responses, keyed by method and path, such as `GET /masters`. */
export type StubResponses = Readonly<Record<string, { status?: number; etag?: string; body: unknown }>>;
export type StubRunResult = {
  error: unknown;
  code: number | undefined;
  /** Standard output. */
  text: string;
  /** Standard error. */
  notes: string;
  /** The method, path and body of each write request. JSON bodies have their keys sorted. */
  changes: string[];
};

const NOT_FOUND_RESPONSE: StubResponses[string] = {
  status: 404,
  body: { code: 'not_found', detail: 'there is none', status: 404 },
};

/**
 * Runs a command in this process against a pillar-api stub on loopback. Requests without a stubbed response are
 * reported as not found.
 * @param typed the user's input on a terminal; without it, there is no terminal
 */
export async function runWithStub(
  args: readonly string[],
  responses: StubResponses,
  typed?: string,
): Promise<StubRunResult> {
  const result: StubRunResult = { error: undefined, code: undefined, text: '', notes: '', changes: [] };
  const server = http.createServer(async (request, response) => {
    const name = `${request.method} ${request.url}`;
    const requestBody = await readText(request);
    const isJson = request.headers['content-type'] === 'application/json';
    const bodySuffix =
      requestBody === ''
        ? ''
        : ` ${isJson ? stringifyCanonical(parseValue(requestBody)) : requestBody.trimEnd()}`;
    if (request.method !== 'GET') result.changes.push(`${name}${bodySuffix}`);
    const { status = 200, etag, body } = responses[name] ?? NOT_FOUND_RESPONSE;
    response.writeHead(status, {
      'content-type': 'application/json',
      ...(etag === undefined ? {} : { etag }),
    });
    response.end(JSON.stringify(etag === undefined ? body : { ...(body as object), etag }));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const env = {
    COLONNADE_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    COLONNADE_TOKEN: 'x',
  };
  using _terminal = fakeTerminal(typed);
  try {
    const parsed = await parseCommandLine(COMMANDS, '0', args);
    if (parsed === undefined) throw new Error('only help was asked for');
    const session = {
      ...createSession(env, new AbortController().signal, parsed.globals),
      out: createCapturingOutput(result),
    };
    const code = await runCommandWithHints(session, parsed);
    result.code = typeof code === 'number' ? code : 0;
  } catch (error) {
    result.error = error;
  } finally {
    server.closeAllConnections();
    server.close();
  }
  return result;
}

function createCapturingOutput(result: StubRunResult): Output {
  const write = async (text: string | Uint8Array) => {
    result.text += String(text);
  };
  return {
    isTerminal: false,
    write,
    line: (text) => write(`${text}\n`),
    json: (value) => write(`${stringifyCanonical(value)}\n`),
    fields: (rows) => write(rows.map(([name, text]) => `${name}  ${text}\n`).join('')),
    table(columns) {
      const table = createTable(columns, { width: undefined, bold: (text) => text });
      return {
        add: (rows) =>
          write(
            table
              .render(rows)
              .map((line) => `${line}\n`)
              .join(''),
          ),
      };
    },
    note(text) {
      result.notes += `${text}\n`;
    },
  };
}

/** Makes standard input and standard error act as a terminal with this input, until disposed. */
function fakeTerminal(typed: string | undefined): Disposable {
  const before = {
    stdin: Object.getOwnPropertyDescriptor(process, 'stdin') ?? {},
    isTTY: Object.getOwnPropertyDescriptor(process.stderr, 'isTTY'),
  };
  const stdin = Object.assign(new PassThrough(), { isTTY: typed !== undefined });
  stdin.end(typed);
  Object.defineProperty(process, 'stdin', { value: stdin, configurable: true });
  Object.defineProperty(process.stderr, 'isTTY', { value: typed !== undefined, configurable: true });
  return {
    [Symbol.dispose]() {
      Object.defineProperty(process, 'stdin', before.stdin);
      if (before.isTTY === undefined) Reflect.deleteProperty(process.stderr, 'isTTY');
      else Object.defineProperty(process.stderr, 'isTTY', before.isTTY);
    },
  };
}
